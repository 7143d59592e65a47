#include "node/control/alteration/former_users.h"

#include <fmt/format.h>

#include <string>
#include <utility>
#include <vector>

#include "base/plumbing/json_reader.h"
#include "node/app/app.h"
#include "node/broker/alteration/habit_census.h"
#include "node/broker/alteration/planner.h"

namespace warren::server {

namespace json = boost::json;

namespace {

json::object habit_json(const broker::ConsumerHabit& habit, std::uint64_t consumers) {
  json::object row{{"consumers", consumers}, {"global_prefetch", habit.has_global_prefetch}};
  if (!habit.declaration) return row;
  row["arguments"] = habit.declaration->arguments;
  if (const auto type = habit.declaration->type) row["type"] = metadata::queue_type_name(*type);
  return row;
}

broker::HabitCounts read_habits(const json::value& answer) {
  broker::HabitCounts counts;
  if (!answer.is_array()) return counts;
  for (const json::value& item : answer.get_array()) {
    const json::object* row = item.if_object();
    if (row == nullptr) continue;
    broker::ConsumerHabit habit{{}, flag_in(*row, "global_prefetch")};
    if (row->contains("arguments"))
      habit.declaration = {static_cast<std::uint32_t>(integer_in(*row, "arguments")),
                           metadata::parse_queue_type(text_in(*row, "type"))};
    counts[habit] += static_cast<std::uint64_t>(integer_in(*row, "consumers"));
  }
  return counts;
}

/// The queue as it would be if the request kept all former arguments.
metadata::QueueDef altered_with_all_former(const metadata::QueueDef& queue,
                                           const broker::Alteration& request) {
  metadata::QueueDef altered = broker::altered_definition(queue, request);
  altered.former.push_back({queue.type, queue.arguments});
  return altered;
}

void add_former_users(const broker::Broker& broker, const metadata::QueueDef& altered,
                      const std::string& node, const broker::HabitCounts& habits,
                      broker::FormerUsers& users) {
  std::uint64_t declaring = 0, consuming = 0;
  for (const auto& [habit, consumers] : habits)
    if (former_needed_to_declare(altered, habit, declaration_rules(broker)) != nullptr)
      declaring += consumers;
    else if (former_needed_to_consume(altered, habit) != nullptr)
      consuming += consumers;
  const auto add = [&](std::uint64_t consumers, std::string_view cause) {
    if (consumers != 0)
      users.risks.push_back(
          fmt::format("{} {} on {} would be refused after a reconnect, because {}.", consumers,
                      consumers == 1 ? "consumer" : "consumers", node, cause));
  };
  add(declaring, "the application declares the queue with former arguments");
  add(consuming, "a quorum queue takes no global prefetch");
}

std::vector<std::string> other_running_members(const AdminCall& call) {
  std::vector<std::string> names = call.node.cluster().other_names();
  std::erase_if(names, [&call](const std::string& name) {
    const metadata::MemberDef* member = call.broker().catalogue().find_member(name);
    return member == nullptr || member->witness ||
           !call.app->group()->standings().can(member->id, membership::Ability::run);
  });
  return names;
}

}  // namespace

void member_consumer_habits(AdminCall& call) {
  json::array rows;
  if (const auto* queue = call.broker().catalogue().find_queue(call.vhost(), call.text("name")))
    for (const auto& [habit, consumers] : call.broker().habit_census.counts_of(queue->uid))
      rows.push_back(habit_json(habit, consumers));
  call.sink->done(rows);
}

void find_former_users(const AdminCall& call, const metadata::QueueDef& queue,
                       broker::Alteration request,
                       std::function<void(const broker::Alteration&)> then) {
  const bool has_former = !queue.former.empty() || !request.set.empty() || !request.remove.empty();
  if (!request.ends_former || !has_former) return then(request);
  metadata::QueueDef altered = altered_with_all_former(queue, request);
  auto conclude = [call, altered = std::move(altered), request = std::move(request),
                   then =
                       std::move(then)](const std::vector<transport::NodeAnswer>& answers) mutable {
    if (!call.goes_on()) return;
    broker::FormerUsers& users = request.former_users;
    add_former_users(call.broker(), altered, call.node.settings().node_name,
                     call.broker().habit_census.counts_of(altered.uid), users);
    for (const transport::NodeAnswer& one : answers)
      if (one.answer)
        add_former_users(call.broker(), altered, one.node_name, read_habits(one.answer->result),
                         users);
      else
        users.notes.push_back(
            fmt::format("The node {} has not said whether its consumers need the former arguments.",
                        one.node_name));
    then(request);
  };
  const std::vector<std::string> others = other_running_members(call);
  if (others.empty()) return conclude({});
  call.node.cluster().ask_members(
      others, "member_consumer_habits", {{"vhost", queue.vhost}, {"name", queue.name}},
      call.within(call.node.settings().cluster.status_timeout_ms) / 2, std::move(conclude));
}

}  // namespace warren::server
