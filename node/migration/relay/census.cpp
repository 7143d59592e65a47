#include "node/migration/relay/census.h"

#include <algorithm>
#include <iterator>
#include <map>
#include <memory>
#include <utility>

#include "base/table_json.h"
#include "node/broker/definitions/json_values.h"

namespace warren::migration {

namespace {

/// The temporary queues and the stand-ins of one broker.
using BoundQueues = std::map<ObjectName, std::vector<metadata::BindingDef>>;

/// Walks over this cluster's queues in short steps.
struct CatalogueWalk {
  BoundQueues found;
  ObjectName cursor;

  /// Returns false at the end.
  bool step(const metadata::Catalogue& catalogue, const Estate& estate) {
    constexpr int kQueuesPerStep = 100;
    const auto name = estate.vhosts.lower_bound(cursor.vhost);
    if (name == estate.vhosts.end()) return false;
    if (const metadata::Vhost* vhost = catalogue.find_vhost(*name)) {
      int seen = 0;
      for (auto at = vhost->queues.upper_bound(cursor.name); at != vhost->queues.end(); ++at) {
        cursor = {*name, at->first};
        if (at->first.starts_with(kStandInPrefix) || is_temporary(*at->second, estate))
          found[cursor] = catalogue.bindings_to(*name, at->first, true);
        if (++seen == kQueuesPerStep) return true;
      }
    }
    cursor = {*name + '\0', ""};
    return true;
  }
};

BoundQueues bound_queues_in(const Estate& estate, const json::array& bindings) {
  BoundQueues found;
  for (const auto& [name, queue] : estate.queues)
    if (name.name.starts_with(kStandInPrefix) || is_temporary(queue)) found.try_emplace(name);
  for (const json::value& item : bindings) {
    const json::object& row = object_of(item);
    const auto queue = found.find({text_in(row, "vhost"), text_in(row, "destination")});
    if (queue == found.end() || text_in(row, "destination_type") != "queue") continue;
    auto arguments = json_to_table(object_in(row, "arguments"));
    queue->second.push_back({queue->first.vhost, text_in(row, "source"), queue->first.name, true,
                             text_in(row, "routing_key"),
                             arguments ? std::move(*arguments) : FieldTable()});
  }
  return found;
}

class CensusBuilder {
 public:
  explicit CensusBuilder(const Estate& estate) {
    for (const json::value& item : array_in(estate.definitions, "exchanges")) {
      const json::object& row = object_of(item);
      std::string type = text_in(row, "type");
      if (type == "x-delayed-message")
        type = text_in(object_in(row, "arguments"), "x-delayed-type");
      types_[{text_in(row, "vhost"), text_in(row, "name")}] = std::move(type);
    }
    for (const std::string& vhost : estate.vhosts) {
      for (const std::string type : {"direct", "fanout", "topic", "headers"})
        types_[{vhost, "amq." + type}] = type;
      types_[{vhost, "amq.match"}] = "headers";
    }
  }

  void compare(Side home, const BoundQueues& near, const BoundQueues& far) {
    for (const auto& [name, bindings] : near) {
      if (name.name.starts_with(kStandInPrefix)) continue;
      const auto stand_in = far.find({name.vhost, stand_in_name(name.name)});
      StandInTask task{home, name, true, stand_in != far.end()};
      const Bindings wanted = relayed(bindings);
      const Bindings present = task.has_stand_in ? relayed(stand_in->second) : Bindings();
      std::ranges::set_difference(wanted, present, std::back_inserter(task.to_bind));
      std::ranges::set_difference(present, wanted, std::back_inserter(task.to_unbind));
      if (task.has_stand_in || !wanted.empty()) census.tasks.push_back(std::move(task));
    }
    for (const auto& [name, bindings] : far) {
      if (!name.name.starts_with(kStandInPrefix)) continue;
      ObjectName address{name.vhost, name.name.substr(kStandInPrefix.size())};
      if (near.contains(address)) continue;
      const Bindings present = relayed(bindings);
      census.tasks.push_back(
          {home, std::move(address), false, true, {}, {present.begin(), present.end()}});
    }
  }

  Census census;

 private:
  using Bindings = std::set<StandInBinding>;

  /// A stand-in on an exchange that shares its messages out would take them from other queues. The
  /// logs, traces and events of a broker concern only that broker.
  Bindings relayed(const std::vector<metadata::BindingDef>& bindings) {
    constexpr std::string_view kCopying[] = {"direct", "fanout", "topic", "headers",
                                             "x-message-deduplication"};
    Bindings chosen;
    for (const metadata::BindingDef& binding : bindings) {
      const auto type = types_.find({binding.vhost, binding.source});
      if (type == types_.end() || binding.source.starts_with(kOwnPrefix)) continue;
      if (std::ranges::count(kCopying, type->second) == 0)
        census.sharing.insert(type->first);
      else
        chosen.insert({binding.source, binding.routing_key,
                       type->second == "headers" ? as_listed(binding.arguments) : ""});
    }
    return chosen;
  }

  /// The old broker's list keeps neither the order of arguments nor the width of integers.
  static std::string as_listed(const FieldTable& arguments) {
    FieldTable sorted;
    for (const auto& [name, value] :
         std::map<std::string, FieldValue>(arguments.begin(), arguments.end())) {
      const auto number = value.as_int();
      // It also shows a void value, which matches any value of the header, as this text.
      const bool is_void = value.as_string() == "undefined";
      sorted.entries().emplace_back(name, number    ? FieldValue(*number)
                                          : is_void ? FieldValue()
                                                    : value);
    }
    return sorted.encode();
  }

  std::map<ObjectName, std::string> types_;  ///< by which the exchanges route
};

Result<Census> census_of(const Estate& estate, const std::string& old_bindings,
                         const CatalogueWalk& here) {
  const auto list = broker::parse_json(old_bindings);
  if (!list || !list->is_array())
    return make_error(Errc::invalid_argument, "the old broker's list of bindings is malformed");
  const BoundQueues old = bound_queues_in(estate, list->get_array());
  CensusBuilder builder(estate);
  builder.compare(Side::old, old, here.found);
  builder.compare(Side::here, here.found, old);
  return std::move(builder.census);
}

}  // namespace

/// RabbitMQ 3.10 gives a clean MQTT session auto-delete queues.
bool is_temporary(const OldQueue& queue) {
  return queue.kind == QueueKind::exclusive ||
         (queue.kind == QueueKind::mqtt && (queue.exclusive || queue.auto_delete));
}

/// RabbitMQ lets nobody declare a queue that begins with amq.
bool is_temporary(const metadata::QueueDef& queue, const Estate& estate) {
  return queue.exclusive
             ? queue_kind(queue) != QueueKind::own
             : queue.name.starts_with("amq.") && !estate.queues.contains({queue.vhost, queue.name});
}

void take_census(Context& context, const Lifetime& lifetime,
                 std::function<void(Result<Census>)> done) {
  context.old.send(
      {HttpMethod::get, "bindings"},
      lifetime.guard([&env = context.env, estate = context.estate,
                      done = lifetime.guard(std::move(done))](Result<std::string> answer) {
        if (!answer) return done(answer.error());
        env.in_slices(
            [&env, estate, done, text = std::move(*answer), walk = CatalogueWalk()]() mutable {
              if (walk.step(env.catalogue(), *estate)) return true;
              compute(
                  env,
                  [estate, list = std::move(text), here = std::move(walk)]() mutable {
                    return census_of(*estate, std::exchange(list, {}), std::exchange(here, {}));
                  },
                  done);
              return false;
            });
      }));
}

}  // namespace warren::migration
