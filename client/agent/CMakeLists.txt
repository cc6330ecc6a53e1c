# What the archive agent and the role changes decide. Pure: the command line
# carries out the decisions, and the simulator runs the same code.
add_library(coat_agent STATIC
  deposed.c follower.c promotion.c replay_split.c retention.c rivals.c shipper.c
  site.c step.c switchover.c
  follow/fetcher.c follow/log_run.c follow/overview.c follow/page_sender.c
  follow/probes.c follow/transfers.c)
target_link_libraries(coat_agent PUBLIC coat_proto)
