#include "node/bridges/link_queue_name.h"

#include <fmt/format.h>

#include <boost/json/parse.hpp>
#include <boost/json/serialize.hpp>
#include <utility>

#include "base/plumbing/json_reader.h"
#include "node/broker/broker.h"
#include "node/broker/routing/stable_hash.h"

namespace warren::server {

namespace {

constexpr const char* kLinkQueueNameParameter = "federation_queue_name";

std::string cluster_mark(const std::string& cluster_id) {
  return fmt::format("{:016x}", broker::routing::stable_hash(cluster_id, 0));
}

}  // namespace

const std::string& LinkQueueName::get() {
  if (std::exchange(is_outdated_, false)) {
    name_.clear();
    writer_.clear();
    for (const auto& parameter : broker_.catalogue().parameters()) {
      if (!parameter.vhost.empty() || parameter.name != kLinkQueueNameParameter) continue;
      boost::system::error_code ignored;
      const boost::json::value value = boost::json::parse(parameter.value, ignored);
      name_ = text_in(value, "name");
      writer_ = text_in(value, "written_by");
    }
  }
  return applies() ? name_ : broker_.options().cluster_name;
}

bool LinkQueueName::applies() const {
  if (name_.empty()) return false;
  const metadata::ClusterDef& cluster = broker_.catalogue().cluster();
  return writer_ == cluster_mark(cluster.id) ||
         (!cluster.site.peer_id.empty() && writer_ == cluster_mark(cluster.site.peer_id));
}

/// A promoted standby writes the parameter again, so that it applies to its own standby too.
void LinkQueueName::record() {
  const metadata::ClusterDef& cluster = broker_.catalogue().cluster();
  if (*proposing_ || cluster.site.passive()) return;
  const std::string name = get(), own = cluster_mark(cluster.id);
  const bool is_due = applies() ? writer_ != own : !cluster.site.key.empty();
  if (!is_due) return;
  const boost::json::object value{{"name", name}, {"written_by", own}};
  *proposing_ = true;
  // The next call tries again after a failure.
  broker_.apply(
      metadata::PutParameter{{"", "", kLinkQueueNameParameter, boost::json::serialize(value)}},
      [proposing = proposing_](const Result<void>&) { *proposing = false; });
}

}  // namespace warren::server
