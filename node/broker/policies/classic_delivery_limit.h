#pragma once
// The conditions under which a classic queue gets a delivery limit. Release 0.8.0 and RabbitMQ
// refuse the argument, and ignore the whole policy. Pure.

#include "base/result.h"
#include "cluster/metadata/catalogue.h"

namespace warren::broker {

/// The field that carries PolicyDef::limits_classic_queues in exported definitions. At the top of
/// a document, it says that the policies without the field lack the mark.
inline constexpr char kLimitsClassicQueuesField[] = "limits_classic_queues";

/// Decides whether a policy that is about to be stored applies its delivery limit to classic
/// queues. A policy that is put again unchanged keeps its meaning, because tools do that unasked.
/// `is_wanted` is false if its author may rely on classic queues ignoring it.
void mark_classic_limit(metadata::PolicyDef& policy, const metadata::Catalogue& catalogue,
                        bool is_wanted = true);

/// Errors: invalid_argument, if a classic queue has x-delivery-limit before all nodes obey it.
Result<void> check_classic_limit(const metadata::QueueDef& queue,
                                 const metadata::Catalogue& catalogue);

}  // namespace warren::broker
