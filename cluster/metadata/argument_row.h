#pragma once
// The types that make up a row of the queue argument table. The rows are in argument_table.h.

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

#include "cluster/metadata/types.h"

namespace warren::metadata {

/// A set of queue types.
using QueueTypes = std::uint8_t;
inline constexpr QueueTypes kClassic = 1, kQuorum = 2, kStream = 4;
inline constexpr QueueTypes kNotStream = kClassic | kQuorum;
inline constexpr QueueTypes kNotClassic = kQuorum | kStream;
inline constexpr QueueTypes kEvery = kNotStream | kStream;
constexpr bool includes(QueueTypes types, QueueType type) {
  return ((types >> static_cast<unsigned>(type)) & 1U) != 0;
}

/// The values that an argument or a policy key accepts.
struct Values {
  enum class Kind : std::uint8_t {
    any,
    boolean,
    integer,
    not_negative,
    positive,
    text,
    word,      ///< one of `words`
    age,       ///< such as 7D
    group_by,  ///< a part of a message, such as header:customer
    rate,      ///< a number above 0, which may have a fraction; only for policy keys
  };
  Kind kind{Kind::any};
  std::uint64_t least{0}, most{UINT64_MAX};  ///< range of a number; `most` also limits a text
  std::span<const std::string_view> words{};
  /// The error text of a declare for a value that has the right type but is not allowed. {} stands
  /// for the value.
  std::string_view refusal{};
  /// A boolean argument also accepts "true" and "false", and a policy key any text that spells its
  /// value. Configuration tools send texts for the keys that RabbitMQ 3.10 does not have.
  bool also_as_text{false};
};

/// Which value applies when both an argument and a policy set one.
enum class Decides : std::uint8_t {
  nobody,  ///< both are kept and shown, and have no effect
  argument,
  policy,
  lower,  ///< the lower number; a negative one is no limit
};
struct DecidesOn {
  Decides classic{Decides::nobody}, quorum{Decides::nobody}, stream{Decides::nobody};
  constexpr Decides operator[](QueueType type) const {
    if (type == QueueType::classic) return classic;
    return type == QueueType::quorum ? quorum : stream;
  }
};

/// Which value applies when both a user policy and an operator policy set one.
enum class Operators : std::uint8_t {
  refused,  ///< an operator policy cannot have the key
  decide,
  lower,
};

/// A set of the ways in which a changed setting can harm the users of a queue.
using Risks = std::uint8_t;
namespace risk {
inline constexpr Risks kNone = 0;
inline constexpr Risks kDrops = 1;      ///< Messages are dropped.
inline constexpr Risks kRedirects = 2;  ///< Messages go to another queue.
inline constexpr Risks kFailover = 4;   ///< The queue survives fewer failures.
inline constexpr Risks kOrder = 8;      ///< An order of deliveries ends.
inline constexpr Risks kRefuses = 16;   ///< A client is refused.
inline constexpr Risks kRemoves = kDrops | kRedirects;
inline constexpr Risks kAll = kRemoves | kFailover | kOrder | kRefuses;
}  // namespace risk

/// A key that policies may have.
struct PolicyKey {
  std::string_view name{};
  QueueTypes types{kEvery};  ///< queues of other types ignore the whole policy
  Values values{};
  std::string_view noun{};  ///< "... is not a valid <noun>"
  Operators operators{Operators::refused};
};

/// The queue types for which a redeclaration must give the argument the same value.
///
/// Each member judges this by itself when it applies the command, and members that judge
/// differently have different catalogues from then on. An argument that was not compared before
/// therefore needs a feature flag, and a line in uncompared_arguments() of former_rules.h.
struct Compared {
  QueueTypes types{0};
};

struct QueueArgument {
  std::string_view name;
  QueueTypes types;  ///< a declare of a queue of another type is refused
  Values values;
  Compared compared;
  DecidesOn decides;
  Risks risks;                         ///< of a change; node/broker/risks has the conditions
  PolicyKey policy{};                  ///< has no name if policies cannot set it
  std::string_view needs{};            ///< another argument that this one requires
  std::string_view refusal_without{};  ///< the error text when that argument is missing
};

}  // namespace warren::metadata
