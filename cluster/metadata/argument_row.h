#pragma once
// What a row of the table of queue arguments says. The rows are in argument_table.h.

#include <cstdint>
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

/// What an argument, or the key of a policy, may be.
struct Values {
  enum class Kind : std::uint8_t {
    any,
    boolean,
    integer,
    not_negative,
    positive,
    text,
    word,  ///< one of `words`
    age,   ///< such as 7D
  };
  Kind kind{Kind::any};
  std::uint64_t least{0}, most{UINT64_MAX};  ///< of a number; `most` also of a text's length
  std::span<const std::string_view> words{};
  /// What a declare says to a value of the right type that is not allowed; {} stands for the value.
  std::string_view refusal{};
  bool also_as_text{false};  ///< of a boolean argument: "true" and "false" will do
};

/// Which counts when an argument and a policy both say something.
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

/// Which counts when a user's and an operator's policy both say something.
enum class Operators : std::uint8_t {
  refused,  ///< an operator policy cannot have the key
  decide,
  lower,
};

/// A key that policies may have.
struct PolicyKey {
  std::string_view name{};
  QueueTypes types{kEvery};  ///< queues of other types pass over the whole policy
  Values values{};
  std::string_view noun{};  ///< "... is not a valid <noun>"
  Operators operators{Operators::refused};
};

/// For which types an argument must be the same when the queue is declared again.
///
/// Each member judges this by itself when it applies the command, and members that judge
/// differently have different catalogues from then on. An argument that the first release did not
/// compare therefore needs a feature flag: all members compare it as soon as the flag is enabled.
struct Compared {
  QueueTypes types{0};
  std::string_view since{};  ///< the feature flag; "" = the first release compares it
};

struct QueueArgument {
  std::string_view name;
  QueueTypes types;  ///< a declare of a queue of another type is refused
  Values values;
  Compared compared;
  DecidesOn decides;
  PolicyKey policy{};                  ///< without a name: policies cannot say it
  std::string_view needs{};            ///< another argument that must be there too
  std::string_view refusal_without{};  ///< what a declare says when it is not
};

}  // namespace warren::metadata
