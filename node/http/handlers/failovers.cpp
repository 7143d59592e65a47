// The route that lists queue leader changes.

#include <charconv>

#include "node/http/handlers/handlers.h"
#include "node/http/lists/rows.h"

namespace warren::http {

namespace json = boost::json;

void list_failovers(const CallRef& call) {
  std::uint64_t since = 0;
  if (const std::string text = call->request.parameter("since"); !text.empty()) {
    const auto [end, ec] = std::from_chars(text.data(), text.data() + text.size(), since);
    if (ec != std::errc{} || end != text.data() + text.size())
      return call->fail(400, "bad_request", "since must be a time in milliseconds since 1970");
  }
  call->list(
      {"failover_history", {}},
      [call, since](const json::object& row) -> std::optional<json::object> {
        if (number_at(row, "time") < since || !call->sees(text_at(row, "vhost")))
          return std::nullopt;
        return row;
      },
      Listing::Order::newest_first);
}

}  // namespace warren::http
