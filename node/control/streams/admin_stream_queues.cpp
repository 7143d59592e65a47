// The control methods of rabbitmq-streams: stream replicas and super streams.

#include <fmt/format.h>

#include <utility>
#include <vector>

#include "base/plumbing/json_reader.h"
#include "node/broker/deletion/unseen_copies.h"
#include "node/broker/super_stream.h"
#include "node/control/admin.h"
#include "node/control/admin_values.h"
#include "node/control/copies/admin_copies.h"
#include "node/queues/logs/queue_groups.h"
#include "node/queues/stream/stream_index.h"
#include "node/queues/stream/stream_start.h"

namespace warren::server {

namespace json = boost::json;

namespace {

using metadata::ChangeReplica;
using metadata::QueueDef;
using metadata::QueueType;

constexpr std::int64_t kPartitionsMost = broker::kSuperStreamPartitionsMax;

/// Returns the requested stream. If it returns null, the call has been answered with an error.
const QueueDef* named_stream(AdminCall& call, std::string_view what) {
  const QueueDef* def = call.broker().catalogue().find_queue(call.vhost(), call.text("name"));
  if (def == nullptr) {
    call.sink->fail(Errc::not_found,
                    fmt::format("no queue '{}' in vhost '{}'", call.text("name"), call.vhost()));
  } else if (!broker::is_stream(*def)) {
    call.sink->fail(Errc::invalid_argument, fmt::format("Cannot {} a {} queue", what,
                                                        metadata::queue_type_name(def->type)));
    def = nullptr;
  }
  return def;
}

std::function<void(const Result<void>&)> answer(const AdminCall& call) {
  return [sink = call.sink](const Result<void>& result) {
    if (!result) return sink->fail(result.error());
    sink->done(json::object{});
  };
}

// ---- copies -------------------------------------------------------------------------------------

/// This node's copy. Offsets begin with 0, positions with 1.
void show_own(const AdminCall& call, const QueueDef& def) {
  const auto index = call.app->queue_groups().stream(def.uid);
  if (!index) return;
  const auto queue = call.broker().queues().served(def.uid);
  call.sink->row({{"role", queue ? "writer" : "replica"},
                  {"node", call.node.settings().node_name},
                  {"offset", static_cast<std::int64_t>(index->next()) - 2},
                  {"committed_offset", static_cast<std::int64_t>(index->next()) - 2},
                  {"first_offset", index->first() - 1},
                  {"readers", queue ? queue->depth().consumers : 0},
                  {"segments", index->segments().size()}});
}

void stream_status(AdminCall& call) {
  const QueueDef* def = named_stream(call, "get stream status of");
  if (def == nullptr) return;
  show_own(call, *def);
  std::vector<std::string> others;
  if (!call.flag("local_only"))
    for (std::string& name : copy_names(call, *def))
      if (name != call.node.settings().node_name) others.push_back(std::move(name));
  if (others.empty()) return call.sink->done(json::object{});
  json::object args = call.args;
  args["local_only"] = true;
  call.node.cluster().ask_members(
      others, "stream_status", args, call.within(call.node.settings().cluster.status_timeout_ms),
      [sink = call.sink](const std::vector<transport::NodeAnswer>& answers) {
        for (const auto& one : answers) {
          if (!one.answer) sink->row({{"role", "undefined"}, {"node", one.node_name}});
          if (one.answer)
            for (const json::object& row : one.answer->rows) sink->row(row);
        }
        sink->done(json::object{});
      });
}

template <ChangeReplica::What what>
void change_replica(AdminCall& call) {
  const QueueDef* def = named_stream(
      call, what == ChangeReplica::What::add ? "add replicas to" : "delete replicas from");
  if (def == nullptr) return;
  if (what == ChangeReplica::What::remove) return remove_copy(call, *def, call.text("node"));
  change_copy(call, *def, call.text("node"), what, answer(call));
}

/// The retention is stored apart from the stream's arguments, so the original declaration stays
/// valid.
void set_retention(AdminCall& call) {
  const QueueDef* def = named_stream(call, "set the retention policy of");
  if (def == nullptr) return;
  const auto ms = broker::parse_max_age_ms(call.text("policy"));
  if (!ms)
    return call.sink->fail(Errc::invalid_argument,
                           fmt::format("'{}' is no age: expected a number and Y, M, D, h, m or s",
                                       call.text("policy")));
  call.broker().apply(metadata::KeepStream{def->uid, *ms}, answer(call));
}

// ---- super streams ------------------------------------------------------------------------------

/// The partitions' routing keys, which their names end with.
Result<std::vector<std::string>> partition_keys(const AdminCall& call) {
  std::vector<std::string> keys;
  for (const char* option : {"routing_keys", "binding_keys"})
    for (std::string& key : texts_in(call.args, option)) keys.push_back(std::move(key));
  const std::int64_t count = call.number("partitions", keys.empty() ? 3 : 0);
  if (!keys.empty() && count != 0)
    return make_error(Errc::invalid_argument, "Specify --partitions or --routing-keys, not both.");
  if (keys.empty() ? count < 1 || count > kPartitionsMost
                   : keys.size() > broker::kSuperStreamPartitionsMax)
    return make_error(Errc::invalid_argument,
                      fmt::format("The number of partitions must be 1 to {}", kPartitionsMost));
  for (std::int64_t i = 0; i < count; ++i) keys.push_back(std::to_string(i));
  return keys;
}

FieldTable partition_arguments(const AdminCall& call) {
  FieldTable arguments;
  arguments.set("x-queue-type", FieldValue("stream"));
  const std::pair<const char*, const char*> numbers[] = {
      {"max_length_bytes", "x-max-length-bytes"},
      {"stream_max_segment_size_bytes", "x-stream-max-segment-size-bytes"},
      {"initial_cluster_size", "x-initial-cluster-size"}};
  for (const auto& [option, argument] : numbers)
    if (call.args.contains(option)) arguments.set(argument, FieldValue(call.number(option, 0)));
  const std::pair<const char*, const char*> texts[] = {
      {"max_age", "x-max-age"}, {"leader_locator", "x-queue-leader-locator"}};
  for (const auto& [option, argument] : texts)
    if (call.args.contains(option)) arguments.set(argument, FieldValue(call.text(option)));
  return arguments;
}

void add_super_stream(AdminCall& call) {
  const auto keys = partition_keys(call);
  if (!keys) return call.sink->fail(keys.error());
  auto commands = broker::super_stream_declarations(
      call.broker().catalogue(), call.vhost(), call.text("name"), *keys, partition_arguments(call));
  if (!commands) return call.sink->fail(commands.error());
  broker::create_super_stream(call.broker(), std::move(*commands), call.sink->caller().for_events(),
                              answer(call));
}

void delete_super_stream(AdminCall& call) {
  auto commands =
      broker::super_stream_deletions(call.broker().catalogue(), call.vhost(), call.text("name"));
  if (!commands) return call.sink->fail(commands.error());
  if (call.flag("force"))
    return broker::force_deletions(call.broker(), call.sink->caller().for_events(),
                                   std::move(*commands), answer(call));
  call.broker().apply_all(std::move(*commands), answer(call), call.sink->caller().for_events());
}

}  // namespace

void add_stream_queue_methods(AdminTable& table) {
  table["stream_status"] = reading(Needs::app_and_vhost, stream_status, Awaits::catalogue);
  table["add_replica"] = {Needs::app_and_vhost, change_replica<ChangeReplica::What::add>};
  table["delete_replica"] = {Needs::app_and_vhost, change_replica<ChangeReplica::What::remove>};
  table["set_stream_retention_policy"] = {Needs::app_and_vhost, set_retention};
  table["add_super_stream"] = {Needs::app_and_vhost, add_super_stream};
  table["delete_super_stream"] = {Needs::app_and_vhost, delete_super_stream};
}

}  // namespace warren::server
