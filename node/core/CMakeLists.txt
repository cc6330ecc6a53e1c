# core: what a node decides, as a function of events. No clock, no I/O.
add_library(coat_core STATIC effects.c
  rounds.c forwards.c chains.c peer_item.c hello.c lineage.c shard.c
  shard_status.c requests.c propose.c replies.c sent.c state.c peers.c inbox.c
  readpath.c timekeeper.c large.c parked.c held.c
  owners.c waiting.c rest.c rejoin.c backlog.c)
# How it is doing.
target_sources(coat_core PRIVATE vitals.c)
# Scripts.
target_sources(coat_core PRIVATE evaluations.c evaluations_round.c
  evaluation_order.c)
# Replicas come and go.
target_sources(coat_core PRIVATE placement.c dropping.c)
# One group here.
target_sources(coat_core PRIVATE replica/replica.c replica/apply.c
  replica/snapshots_send.c replica/snapshots_receive.c replica/proposals.c
  replica/reads.c replica/journal.c replica/clock.c replica/expect.c)
# Who hears of which change.
target_sources(coat_core PRIVATE watch/recent.c watch/watch_index.c
  watch/watches.c watch/watches_view.c watch/remember.c watch/marks.c)
# Who waits until there is something.
target_sources(coat_core PRIVATE blocked.c watch/deeds.c)
# What leaders do unasked.
target_sources(coat_core PRIVATE jobs/jobs.c jobs/reaper.c jobs/leaving.c
  jobs/quota.c jobs/tenancy.c jobs/spread.c jobs/reclaimer.c)
target_sources(coat_core PRIVATE jobs/roster.c jobs/places.c jobs/planner.c
  jobs/planner_run.c jobs/planner_spare.c jobs/admit.c jobs/leaders.c
  jobs/members.c jobs/facts.c jobs/controller.c jobs/outlook.c jobs/asked.c
  jobs/verify.c jobs/objection.c)
# Groups come and go.
target_sources(coat_core PRIVATE jobs/groups.c jobs/space.c)
# Slots move from group to group.
target_sources(coat_core PRIVATE jobs/move_item.c jobs/move_mail.c
  jobs/move_pages.c jobs/move_source.c jobs/move_waste.c jobs/mover.c)
target_sources(coat_core PRIVATE jobs/recover.c replica/inspect.c)
# Users and roles come to every node.
target_sources(coat_core PRIVATE jobs/users.c)
# Backups: groups hold still for one, and get their slots from one.
target_sources(coat_core PRIVATE hold.c jobs/restore.c jobs/backup_marks.c)
target_link_libraries(coat_core PUBLIC coat_machine coat_raft coat_wal coat_proto)
