// Other releases for tests. Later ones have all that this one has, one stable feature flag more and one on trial; an
// earlier one lacks what this one added.

#include "base/release.h"

namespace warren {

namespace {

using enum Stability;

constexpr FeatureFlag kFlags[] = {
#if !WARREN_TEST_EARLIER
    {"body_references", stable, ""},
    {"body_tables", stable, ""},
#endif
    {"classic_mirrored_queue_version", required, ""},
#if !WARREN_TEST_EARLIER
    {"compared_replicas", stable, ""},
    {"compat_level", stable, ""},
    {"compat_level_4_3", stable, ""},
    {"connection_queues", stable, ""},
    {"consumer_grace", stable, ""},
    {"copy_digests", stable, ""},
    {"copy_repair", stable, ""},
    {"data_stamps", stable, ""},
    {"delayed_messages", stable, ""},
#endif
    {"delivery_marks", stable, ""},
    {"drop_unroutable_metric", required, ""},
    {"empty_basic_get_metric", required, ""},
#if !WARREN_TEST_EARLIER
    {"encrypted_links", stable, ""},
    {"extended_arguments", stable, ""},
#endif
    {"implicit_default_bindings", required, ""},
    {"maintenance_mode_status", required, ""},
#if !WARREN_TEST_EARLIER
    {"inert_queues", stable, ""},
    {"local_owners", stable, ""},
    {"log_terms", stable, ""},
    {"message_deduplication", stable, ""},
    {"message_restore", stable, ""},
    {"metadata_leases", stable, ""},
    {"migration", stable, ""},
    {"migration_gradual", stable, ""},
    {"migration_vhosts", stable, ""},
    {"min_confirm_discs", stable, ""},
    {"on_trial", experimental, "what the later release tries"},
    {"mqtt", stable, ""},
    {"named_bodies", stable, ""},
    {"native_messages", stable, ""},
    {"node_health", stable, ""},
    {"node_zones", stable, ""},
    {"offset_origins", stable, ""},
    {"paced_recovery", stable, ""},
    {"paused_queues", stable, ""},
    {"publisher_fences", stable, ""},
    {"queue_safeguards", stable, ""},
    {"stream_protocol", stable, ""},
#endif
    {"quorum_queue", required, ""},
#if !WARREN_TEST_EARLIER
    {"quotas", stable, ""},
    {"replicated_classic_queues", stable, ""},
#endif
    {"replicated_queues", stable, ""},
#if !WARREN_TEST_EARLIER
    {"replicated_streams", stable, ""},
    {"requeue_to", stable, ""},
#endif
    {"shared_bodies", stable, ""},
    {"standby", stable, ""},
    {"stream_queue", required, ""},
    {"user_limits", required, ""},
    {"virtual_host_metadata", required, ""},
    {"witness", stable, ""},
#if !WARREN_TEST_EARLIER
    {"written_anew", stable, "what the later release stores in another form"},
#endif
};

constexpr Release kRelease{WARREN_TEST_VERSION, WARREN_TEST_PROTOCOL_MIN, WARREN_TEST_PROTOCOL_MAX, kFlags};

}  // namespace

const Release& release() { return kRelease; }

}  // namespace warren
