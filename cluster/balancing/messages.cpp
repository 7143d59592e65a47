#include "cluster/balancing/messages.h"

#include <boost/json.hpp>

#include "base/plumbing/json_reader.h"
#include "cluster/balancing/json_row.h"

namespace warren::balancing {

namespace json = boost::json;
using placement::Filling;
using placement::QueueFacts;

namespace {

template <class Item, class Write>
json::array write_list(const std::vector<Item>& items, const Write& write) {
  json::array list;
  list.reserve(items.size());
  for (const Item& item : items) list.emplace_back(write(item));
  return list;
}

template <class Item>
json::array write_values(const std::vector<Item>& items) {
  return write_list(items, std::identity());
}

template <class Read>
auto read_list(JsonRow list, const Read& read) {
  std::vector<decltype(read(list))> items;
  while (list.has_more()) items.push_back(read(list.row()));
  return items;
}

std::vector<MemberId> read_members(JsonRow list) {
  std::vector<MemberId> members;
  while (list.has_more()) members.push_back(list.number());
  return members;
}

json::array write_move(const Move& move) {
  return {move.uid, static_cast<int>(move.kind), static_cast<int>(move.reason), move.from, move.to};
}

Move read_move(JsonRow row) {
  return {row.number(), row.choice(Move::Kind::leader), row.choice(MoveReason::leader_count),
          row.number(), row.number()};
}

json::array write_queue(const QueueFacts& queue) {
  const auto filling = [](const Filling& one) { return json::array{one.node, one.bytes_left}; };
  return {queue.uid,
          write_values(queue.replicas),
          write_values(queue.leaving),
          write_list(queue.filling, filling),
          queue.bytes,
          queue.term,
          queue.work,
          queue.wanted_copies,
          write_values(queue.named),
          queue.placement_tag,
          queue.is_stream,
          queue.is_settled,
          queue.awaits_plan,
          queue.has_fixed_leader};
}

QueueFacts read_queue(JsonRow row) {
  const auto filling = [](JsonRow one) { return Filling{one.number(), one.amount()}; };
  return {.uid = row.number(),
          .replicas = read_members(row.row()),
          .leaving = read_members(row.row()),
          .filling = read_list(row.row(), filling),
          .bytes = row.amount(),
          .term = row.number(),
          .work = row.number(),
          .wanted_copies = static_cast<std::uint32_t>(row.number()),
          .named = read_members(row.row()),
          .placement_tag = row.text(),
          .is_stream = row.flag(),
          .is_settled = row.flag(),
          .awaits_plan = row.flag(),
          .has_fixed_leader = row.flag()};
}

}  // namespace

json::object to_json(const Request& request) {
  if (request.queues_after) return {{"queues_after", *request.queues_after}};
  const auto advice = [](const NodeAdvice& node) {
    return json::array{node.id, node.room, node.is_short, node.is_busy};
  };
  const Summary& summary = request.summary;
  return {{"advice", write_list(request.advice, advice)},
          {"summary", json::array{summary.is_paused, summary.moves_left, summary.bytes_left,
                                  write_values(summary.problems)}},
          {"orders", write_list(request.orders, write_move)},
          {"watched", write_list(request.watched, write_move)}};
}

Request request_from_json(const json::object& object) {
  if (const json::value* after = object.if_contains("queues_after")) return {natural_of(*after)};
  Request request;
  request.advice = read_list(JsonRow(object.if_contains("advice")), [](JsonRow row) {
    return NodeAdvice{row.number(), row.amount(), row.flag(), row.flag()};
  });
  JsonRow summary(object.if_contains("summary"));
  request.summary = {summary.flag(), summary.amount(), summary.amount()};
  for (JsonRow problems = summary.row(); problems.has_more();)
    request.summary.problems.push_back(problems.text());
  request.orders = read_list(JsonRow(object.if_contains("orders")), read_move);
  request.watched = read_list(JsonRow(object.if_contains("watched")), read_move);
  return request;
}

json::object to_json(const Report& report) {
  const auto progress = [](const MoveProgress& move) {
    return json::array{move.uid, static_cast<int>(move.state), move.bytes_left};
  };
  return {{"disc", json::array{report.disc.size, report.disc.room, report.disc.shortfall}},
          {"plan_requests", report.plan_requests},
          {"moves", write_list(report.moves, progress)},
          {"queues", write_list(report.queues, write_queue)},
          {"next_page", report.next_page},
          {"activity", report.activity}};
}

Result<Report> report_from_json(const json::value& value) {
  const json::object* object = value.if_object();
  JsonRow disc(object == nullptr ? nullptr : object->if_contains("disc"));
  if (object == nullptr || !disc.has_more())
    return make_error(Errc::corruption, "the answer is not a report for the balancer");
  const auto progress = [](JsonRow row) {
    return MoveProgress{row.number(), row.choice(MoveProgress::State::failed), row.amount()};
  };
  return Report{{disc.amount(), disc.amount(), disc.amount()},
                number_in(object, "plan_requests"),
                read_list(JsonRow(object->if_contains("moves")), progress),
                read_list(JsonRow(object->if_contains("queues")), read_queue),
                number_in(object, "next_page"),
                number_in(object, "activity")};
}

}  // namespace warren::balancing
