#pragma once
// What a shovel is to do: the value of a runtime parameter of component `shovel`, checked as
// RabbitMQ 3.10 checks it. Pure.

#include <boost/json/value.hpp>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/field_table.h"
#include "node/message/properties.h"
#include "node/shovel/declaration.h"
#include "node/shovel/uri.h"

namespace warren::shovel {

inline constexpr std::string_view kComponent = "shovel";

enum class AckMode : std::uint8_t {
  on_confirm,  ///< the source forgets a message once the destination has confirmed it
  on_publish,  ///< once it is sent
  no_ack,      ///< when it is delivered
};

/// After how many messages a shovel has done its work and deletes itself.
struct DeleteAfter {
  enum class Kind : std::uint8_t { never, queue_length, count } kind{Kind::never};
  std::uint64_t count{0};
};

struct Source {
  std::vector<Uri> uris;  ///< tried in this order
  std::string queue;      ///< "" = a queue of its own, bound to `exchange`
  std::string exchange, exchange_key;
  FieldTable queue_arguments, consumer_arguments;
  bool predeclared{false};  ///< the queue must be there
  std::uint16_t prefetch{1000};
  DeleteAfter delete_after;
  std::vector<Declaration> declarations;  ///< of a static shovel
};

struct Destination {
  std::vector<Uri> uris;
  std::optional<std::string> queue;                   ///< goes before exchange and key
  std::optional<std::string> exchange, exchange_key;  ///< nothing: as the message had them
  FieldTable queue_arguments;
  bool predeclared{false};
  bool forward_headers{false}, timestamp_header{false};
  amqp::BasicProperties properties;       ///< those that are set replace the message's
  std::vector<Declaration> declarations;  ///< of a static shovel
};

struct Definition {
  std::string vhost, name;
  bool is_static{false};  ///< from the settings; an empty source queue is the last declared one
  Source source;
  Destination destination;
  AckMode ack_mode{AckMode::on_confirm};
  std::uint32_t reconnect_delay_s{5};  ///< 0 = it does not try again

  /// The vhosts of this cluster that it uses, through URIs without a host.
  std::vector<std::string> vhosts_here() const;
};

/// The settings of the node for what a definition leaves out.
struct Defaults {
  bool predeclared{false};
  std::map<std::string, std::string> tls_options;  ///< of amqps URIs
};

/// Errors: invalid_argument: "Validation failed" and a line about each fault.
Result<Definition> read_definition(std::string_view vhost, std::string_view name,
                                   const boost::json::value& value, const Defaults& defaults = {});

/// The same for a static shovel, which may also have `src-declarations` and `dest-declarations`.
Result<Definition> read_static_definition(std::string_view name, boost::json::value value,
                                          const Defaults& defaults = {});

/// What is wrong with a value, a line each, as RabbitMQ says it; empty when nothing is.
std::vector<std::string> faults_of(std::string_view name, const boost::json::value& value);

}  // namespace warren::shovel
