#pragma once
// The definition of a shovel: the value of a runtime parameter of component `shovel`, validated as
// in RabbitMQ. Pure.

#include <boost/json/value.hpp>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/field_table.h"
#include "node/message/properties.h"
#include "node/shovel/amqp10_settings.h"
#include "node/shovel/declaration.h"
#include "node/shovel/uri.h"

namespace warren::shovel {

inline constexpr std::string_view kComponent = "shovel";

enum class AckMode : std::uint8_t {
  on_confirm,  ///< acknowledge to the source after the destination confirms
  on_publish,  ///< acknowledge after publishing
  no_ack,      ///< consume without acknowledgements
};

/// After how many messages a shovel has done its work and deletes itself.
struct DeleteAfter {
  enum class Kind : std::uint8_t { never, queue_length, count } kind{Kind::never};
  std::uint64_t count{0};
};

struct Source {
  std::vector<Uri> uris;  ///< tried in this order
  /// Set if this end speaks AMQP 1.0. It then has no queue and no exchange.
  std::optional<std::string> address;
  std::string queue;  ///< "" = the shovel declares its own queue, bound to `exchange`
  std::string exchange, exchange_key;
  FieldTable queue_arguments, consumer_arguments;
  bool predeclared{false};  ///< the queue must already exist
  std::uint16_t prefetch{1000};
  DeleteAfter delete_after;
  std::vector<Declaration> declarations;  ///< of a static shovel
};

struct Destination {
  std::vector<Uri> uris;
  /// Set if this end speaks AMQP 1.0. It then has no queue and no exchange.
  std::optional<std::string> address;
  SectionChanges sections;
  std::optional<std::string> queue;                   ///< takes precedence over exchange and key
  std::optional<std::string> exchange, exchange_key;  ///< if unset, the message keeps its own
  FieldTable queue_arguments;
  bool predeclared{false};
  bool forward_headers{false}, timestamp_header{false};
  amqp::BasicProperties properties;       ///< those that are set replace the message's
  std::vector<Declaration> declarations;  ///< of a static shovel
};

struct Definition {
  std::string vhost, name;
  /// Defined in the settings; an empty source queue means the last declared.
  bool is_static{false};
  Source source;
  Destination destination;
  AckMode ack_mode{AckMode::on_confirm};
  std::uint32_t reconnect_delay_s{5};  ///< 0 = never reconnect
  std::vector<std::string> warnings;   ///< about the parts that are ignored, as in RabbitMQ

  /// The vhosts of this cluster that the shovel uses through URIs without a host.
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

/// Returns one line for each fault in the value, in RabbitMQ's wording. The list is empty if the
/// value is valid.
std::vector<std::string> faults_of(std::string_view name, const boost::json::value& value);

}  // namespace warren::shovel
