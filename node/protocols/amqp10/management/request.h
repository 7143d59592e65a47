#pragma once
// One request on the management link, and its response. Pure.

#include <functional>
#include <optional>
#include <span>
#include <string>
#include <string_view>

#include "base/field_table.h"
#include "base/result.h"
#include "node/wire/amqp10/types/value.h"

namespace warren::broker {
class Caller;
class Topology;
}  // namespace warren::broker

namespace warren::amqp10::management {

/// It views the request message.
struct Request {
  Value id, body;
  std::string_view method, path, query;  ///< the path and query are still percent-encoded
};

struct Response {
  int status{204};
  std::string value{};  ///< encoded; empty for null
};

/// Errors: corruption.
Result<Request> read_request(std::string_view payload);
/// `id` is the encoded message-id of the request.
std::string encode_response(std::string_view id, const Response& response);
Response refusal(int status, std::string_view why);

/// The context in which a request for a resource is executed. A callback may keep a copy.
struct Call {
  broker::Caller& caller;
  broker::Topology& topology;
  std::function<void(const Result<Response>&)> reply;

  /// Answers with the status for this kind of error, or with `usual`. A missing permission is
  /// passed on as an error.
  void fail(const Error& error, int usual = 400) const;
};

/// A key of the map in a request, and where its value goes. Exactly one pointer is set.
struct Field {
  std::string_view name;
  bool* flag{nullptr};
  std::optional<std::string>* text{nullptr};
  FieldTable* table{nullptr};
};
/// Returns a refusal if `body` is no map, or has an unknown key or a value of the wrong type.
std::optional<Response> read_fields(const Value& body, std::string_view kind,
                                    std::span<const Field> fields);

/// Returns a refusal if AMQP 0-9-1 could not carry the name, or if it has a line break.
std::optional<Response> check_name(std::string_view name);
/// Returns a refusal if the name begins with "amq.".
std::optional<Response> check_not_reserved(const Call& call, std::string_view kind,
                                           std::string_view name);
/// Also refuses the default exchange.
std::optional<Response> check_exchange_name(std::string_view name);

}  // namespace warren::amqp10::management
