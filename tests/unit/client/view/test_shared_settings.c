/* test_shared_settings.c - a note for each setting that differs. */
#include "tests/unit/test.h"

#include "client/view/shared_settings.h"

TEST(a_difference_is_noted_once_and_a_missing_value_is_none)
{
    const struct shared_setting one[] = {{slice_str("a"), slice_str("1")},
                                         {slice_str("b"), slice_str("on")}};
    const struct shared_setting two[] = {{slice_str("a"), slice_str("2")}};
    struct survey_node nodes[] = {
        {.text = "old:1", .answered = true},
        {.text = "x:1", .answered = true,
         .status = {.settings = one, .n_settings = 2}},
        {.text = "y:1", .answered = true,
         .status = {.settings = two, .n_settings = 1}},
        {.text = "z:1", .answered = true,
         .status = {.settings = one, .n_settings = 2}}};
    struct survey s = {.nodes = nodes, .n_nodes = ARRAY_LEN(nodes)};
    json_t *notes = json_array();

    shared_settings_notes(&s, notes);
    assert_int_equal(json_array_size(notes), 1);
    assert_string_equal(json_string_value(json_array_get(notes, 0)),
                        "a is 1 on x:1, but 2 on y:1: give all nodes the same "
                        "value");
    json_array_clear(notes);
    nodes[2].answered = false;
    shared_settings_notes(&s, notes);
    assert_int_equal(json_array_size(notes), 0);
    json_decref(notes);
}
