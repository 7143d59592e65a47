#include "node/control/streams/admin_stream_clients.h"

#include <fmt/format.h>

#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/plumbing/json_reader.h"
#include "node/broker/definitions/definitions.h"
#include "node/control/admin_values.h"
#include "node/control/listings/cluster_listing.h"
#include "node/control/listings/row_mergers.h"
#include "node/protocols/stream/access/stream_handle.h"
#include "node/protocols/stream/broker_link.h"

namespace warren::server {

namespace {

using stream_protocol::StreamFacts;
using stream_protocol::StreamHandle;

using TakeStreamRow = std::function<void(const AdminCall&, boost::json::object&)>;

void send_stream_row(const AdminCall& call, boost::json::object& row) { call.sink->row(row); }

/// Gives `take` the entries of one of the arrays in the connections' details. Afterwards `finish`
/// is called for as long as it returns true.
void list_stream_clients(AdminCall& call, const char* array, TakeStreamRow take = send_stream_row,
                         std::function<bool(const AdminCall&)> finish = {}) {
  const auto show = [array, take = std::move(take)](const AdminCall& call,
                                                    const broker::Client& client) {
    if (!call.flag("all_vhosts") && client.vhost_name() != call.vhost()) return;
    const FieldTable details = client.details();
    const FieldValue* entries = details.find(array);
    if (entries == nullptr) return;
    for (const FieldValue& entry : *entries->as_array()) {
      boost::json::object row = broker::table_to_json(*entry.as_table());
      row["connection_pid"] = connection_pid(call.node, client);
      row["connection_name"] = client.name();
      row["node"] = call.node.settings().node_name;
      row["vhost"] = client.vhost_name();
      row["user"] = client.user();
      row["peer_host"] = client.peer().peer_host;
      row["peer_port"] = client.peer().peer_port;
      take(call, row);
    }
  };
  call.in_slices("list_connections",
                 [show, finish = std::move(finish), walks = true,
                  walk = metadata::Walk<std::uint64_t>()](const AdminCall& call) mutable {
                   const auto visit = [&](auto, const auto* client) { show(call, *client); };
                   if (walks && call.args.contains("connection")) {
                     const auto named = call.broker().clients().named(call.text("connection"));
                     walks = walk.some(named, 1, visit);
                   } else if (walks) {
                     walks = walk.some(call.broker().sessions(), 1, visit);
                   }
                   return walks || (finish && finish(call));
                 });
}

/// The name of a subscription's group; empty if it is no single active consumer.
std::string stream_group_of(const boost::json::object& row) {
  if (text_in(row, "activity_status") == "up") return {};
  return text_in(row.at("properties").as_object(), "name");
}

Result<void> require_group_name(const AdminCall& call) {
  if (call.text("stream").empty() || call.text("reference").empty())
    return make_error(Errc::invalid_argument, "Both --stream and --reference are needed.");
  return {};
}

void list_stream_group_consumers(AdminCall& call) {
  if (const auto named = require_group_name(call); !named) return call.sink->fail(named.error());
  list_stream_clients(
      call, "stream_consumers", [](const AdminCall& call, boost::json::object& row) {
        row["state"] = row["active"] == true ? "active (connected)" : "waiting (connected)";
        if (text_in(row, "stream") == call.text("stream") &&
            stream_group_of(row) == call.text("reference"))
          call.sink->row(row);
      });
}

/// Adds up the members of each group.
class StreamGroupCounts {
 public:
  void add(const boost::json::object& row, std::string reference, std::int64_t consumers) {
    Group& group = groups_[{text_in(row, "stream"), std::move(reference)}];
    if (const auto* index = row.if_contains("partition_index")) group.partition_index = *index;
    group.consumers += consumers;
  }

  /// Returns false when no group is left.
  bool send_one(const AdminCall& call) {
    if (groups_.empty()) return false;
    const auto group = groups_.extract(groups_.begin());
    return call.sink->row(boost::json::object{{"stream", group.key().first},
                                              {"reference", group.key().second},
                                              {"partition_index", group.mapped().partition_index},
                                              {"consumers", group.mapped().consumers}});
  }

 private:
  struct Group {
    boost::json::value partition_index;
    std::int64_t consumers{0};
  };
  std::map<std::pair<std::string, std::string>, Group> groups_;
};

void list_stream_consumer_groups(AdminCall& call) {
  const auto counts = std::make_shared<StreamGroupCounts>();
  list_stream_clients(
      call, "stream_consumers",
      [counts](const AdminCall&, boost::json::object& row) {
        if (std::string name = stream_group_of(row); !name.empty())
          counts->add(row, std::move(name), 1);
      },
      [counts](const AdminCall& call) { return counts->send_one(call); });
}

class StreamGroupMerger final : public RowMerger {
 public:
  using RowMerger::RowMerger;

  /// The counts are added up by columns that the caller may not have chosen.
  std::vector<MemberQuestion> questions(MemberQuestion to_all) override {
    to_all.args.erase("columns");
    return {std::move(to_all)};
  }
  bool add(const boost::json::object& row) override {
    const auto* consumers = row.if_contains("consumers");
    if (consumers != nullptr && consumers->is_int64())
      counts_.add(row, text_in(row, "reference"), consumers->get_int64());
    return true;
  }
  bool finish() override { return counts_.send_one(call_); }

 private:
  StreamGroupCounts counts_;
};

/// Asks the stream that the call names for what it has stored under `reference`, or under all
/// references if that is empty. The handle lives as long as `then` keeps it with the broker.
void with_stream_facts(
    AdminCall& call, const std::string& reference,
    std::function<void(const std::shared_ptr<StreamHandle>&, const StreamFacts&)> then) {
  broker::Broker& broker = call.broker();
  const auto stream = broker.endpoint(call.vhost(), call.text("stream"));
  if (!stream || !stream_protocol::is_readable_stream(stream->def()))
    return call.sink->fail(Errc::not_found, fmt::format("no stream '{}' in vhost '{}'",
                                                        call.text("stream"), call.vhost()));
  const auto handle = std::make_shared<StreamHandle>(stream_protocol::link_to(broker, stream));
  broker.clients().keep(handle);
  handle->query(reference, [&broker, sink = call.sink, weak = std::weak_ptr(handle),
                            then = std::move(then)](const Result<StreamFacts>& facts) {
    const auto held = weak.lock();
    broker.clients().let_go(held);
    facts ? then(held, *facts) : sink->fail(facts.error());
  });
}

void list_stream_tracking(AdminCall& call) {
  const bool offsets = call.flag("offset"), writers = call.flag("writer");
  if (int{offsets} + int{writers} + int{call.flag("all")} > 1)
    return call.sink->fail(Errc::invalid_argument,
                           "Specify only one of --all, --offset, --writer.");
  with_stream_facts(call, "", [call, offsets, writers](const auto&, const StreamFacts& found) {
    const auto facts = std::make_shared<StreamFacts>(found);
    if (writers) facts->offsets.clear();
    if (offsets) facts->sequences.clear();
    call.in_slices("list_stream_tracking", [facts](const AdminCall& call) {
      const bool is_offset = !facts->offsets.empty();
      auto& left = is_offset ? facts->offsets : facts->sequences;
      if (left.empty()) return false;
      const auto entry = left.extract(left.begin());
      call.sink->row(boost::json::object{{"type", is_offset ? "offset" : "writer"},
                                         {"name", entry.key()},
                                         {"tracking_value", entry.mapped()}});
      return true;
    });
  });
}

void reset_stream_offset(AdminCall& call) {
  if (const auto named = require_group_name(call); !named) return call.sink->fail(named.error());
  const std::string reference = call.text("reference");
  with_stream_facts(
      call, reference, [call, reference](const auto& handle, const StreamFacts& facts) {
        if (!facts.offsets.contains(reference))
          return call.sink->fail(Errc::not_found, "There is no offset for the given reference.");
        broker::Broker& broker = call.broker();
        broker.clients().keep(handle);
        handle->store_offset(
            reference, std::nullopt,
            [&broker, sink = call.sink, weak = std::weak_ptr<StreamHandle>(handle)](bool stored) {
              const auto held = weak.lock();
              broker.clients().let_go(held);
              stored ? sink->done(boost::json::object{})
                     : sink->fail(Errc::unavailable, "The stream has no leader. Try again.");
            },
            static_cast<std::uint64_t>(broker.wall_ms()));
      });
}

/// The leader of a stream keeps one member of each group active by itself. An answer from the
/// leader therefore means that nothing is left to do.
void activate_stream_consumer(AdminCall& call) {
  if (const auto named = require_group_name(call); !named) return call.sink->fail(named.error());
  with_stream_facts(call, call.text("reference"), [sink = call.sink](const auto&, const auto&) {
    sink->done(boost::json::object{});
  });
}

}  // namespace

void add_stream_client_methods(AdminTable& table) {
  table["list_stream_publishers"] = cluster_list(
      Needs::app_and_vhost, [](AdminCall& call) { list_stream_clients(call, "stream_publishers"); },
      concatenate_rows);
  table["list_stream_consumers"] = cluster_list(
      Needs::app_and_vhost, [](AdminCall& call) { list_stream_clients(call, "stream_consumers"); },
      concatenate_rows);
  table["list_stream_group_consumers"] =
      cluster_list(Needs::app_and_vhost, list_stream_group_consumers, concatenate_rows);
  table["list_stream_consumer_groups"] =
      cluster_list(Needs::app_and_vhost, list_stream_consumer_groups,
                   [](const AdminCall& call) -> std::unique_ptr<RowMerger> {
                     return std::make_unique<StreamGroupMerger>(call);
                   });
  table["list_stream_tracking"] = reading(Needs::app_and_vhost, list_stream_tracking);
  table["reset_offset"] = {Needs::app_and_vhost, reset_stream_offset};
  table["activate_stream_consumer"] =
      reading(Needs::app_and_vhost, activate_stream_consumer, Awaits::catalogue);
}

}  // namespace warren::server
