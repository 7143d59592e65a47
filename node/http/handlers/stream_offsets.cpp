#include "node/http/handlers/stream_offsets.h"

#include <algorithm>
#include <deque>
#include <functional>
#include <map>
#include <memory>
#include <string>
#include <utility>

#include "base/plumbing/json_reader.h"
#include "node/http/lists/rows.h"
#include "node/http/server/call.h"

namespace warren::http {

namespace json = boost::json;

namespace {

/// The answer of a stream's leader.
struct StreamPositions {
  bool is_complete{false};
  std::uint64_t first_offset{0}, next_offset{0};
  std::deque<json::object> rows;
  /// The rows of the stream protocol's readers, by connection and consumer tag.
  std::map<std::pair<std::string, std::string>, json::object*> subscriptions;

  void take(const json::object& row) {
    if (text_view_in(row, "kind") == "range") {
      is_complete = true;
      first_offset = number_in(row, "first_offset");
      next_offset = number_in(row, "next_offset");
      return;
    }
    rows.emplace_back(row).erase("kind");
    if (flag_in(row, "stream_protocol"))
      subscriptions[{text_in(row, "client"), text_in(row, "name")}] = &rows.back();
  }

  /// The stream protocol has no acknowledgements, and chunks may wait for credit on the client's
  /// node. Only that node knows what the client has got.
  void correct(const json::object& consumer) {
    const auto found = subscriptions.find(
        {text_in(consumer, "connection_name"),
         "stream.subid-" + std::to_string(number_in(consumer, "subscription_id"))});
    if (found == subscriptions.end()) return;
    json::object& row = *found->second;
    if (number_in(consumer, "credits") != 0 && number_in(consumer, "offset_lag") == 0) return;
    if (number_in(consumer, "messages_consumed") == 0) {
      row["next_offset"] = nullptr;
      row["lag"] = nullptr;
      return;
    }
    const std::uint64_t next = number_in(consumer, "offset") + 1;
    row["next_offset"] = next;
    row["lag"] = next_offset - std::min(std::max(next, first_offset), next_offset);
  }
};
using StreamPositionsRef = std::shared_ptr<StreamPositions>;

/// `part` names the rows that are wanted beside the range. Errors are answered here.
void with_stream_positions(const CallRef& call, std::string_view part,
                           std::function<void(const StreamPositionsRef&)> then) {
  const auto* def = call->broker().catalogue().find_queue(call->at("vhost"), call->at("name"));
  if (def == nullptr) return call->not_found();
  if (def->type != metadata::QueueType::stream)
    return call->fail(400, "bad_request", "only a stream has offsets");
  json::object args{{"vhost", def->vhost}, {"name", def->name}};
  if (!part.empty()) args[part] = true;
  const auto found = std::make_shared<StreamPositions>();
  call->each(
      {"list_stream_positions", args}, [found](const json::object& row) { found->take(row); },
      [call, found, then = std::move(then)] {
        if (found->is_complete) return then(found);
        call->fail(503, "unavailable", "The stream's leader does not answer.");
      });
}

void list_position_rows(const CallRef& call, const StreamPositionsRef& found) {
  call->list([found](Listing& listing) {
    if (found->rows.empty()) return false;
    listing.add(std::move(found->rows.front()));
    found->rows.pop_front();
    return true;
  });
}

}  // namespace

void get_stream_offsets(const CallRef& call) {
  with_stream_positions(call, "", [call](const StreamPositionsRef& found) {
    json::object answer{
        {"first_offset", nullptr}, {"last_offset", nullptr}, {"next_offset", found->next_offset}};
    if (found->first_offset < found->next_offset) {
      answer["first_offset"] = found->first_offset;
      answer["last_offset"] = found->next_offset - 1;
    }
    call->ok(std::move(answer));
  });
}

void list_stored_offsets(const CallRef& call) {
  with_stream_positions(
      call, "stored", [call](const StreamPositionsRef& found) { list_position_rows(call, found); });
}

void list_stream_readers(const CallRef& call) {
  with_stream_positions(call, "readers", [call](const StreamPositionsRef& found) {
    if (found->subscriptions.empty()) return list_position_rows(call, found);
    call->each(
        {"list_stream_consumers", call->scope()},
        [found](const json::object& consumer) { found->correct(consumer); },
        [call, found] { list_position_rows(call, found); });
  });
}

}  // namespace warren::http
