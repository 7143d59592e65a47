#pragma once
// What a node tells the other members about its cookies, and the rules by which they decide whether
// a step of a rotation is safe. Every cookie appears as its fingerprint. Pure.

#include <boost/json/fwd.hpp>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace warren::transport {

struct CookieState {
  enum class Phase : std::uint8_t { none, staged, committed };

  Phase phase{Phase::none};
  std::string used;
  std::string also_accepted{};  ///< the new cookie when staged, and the old one when committed
  // These two follow from the files and variables. Each is empty if there is none that can be read.
  std::string used_after_restart{};
  std::string also_after_restart{};

  bool operator==(const CookieState&) const = default;
};

struct MemberCookies {
  std::string name;
  Result<CookieState> state;  ///< an error if no new connection to the member could be made
};

/// The answer of the call `rotate_cookie`.
boost::json::object cookie_answer(const CookieState& state, const std::string& message);
/// Errors: corruption.
Result<CookieState> read_cookie_answer(const boost::json::value& answer);

/// The reasons not to take `step` ("stage", "commit" or "retire"), one for each member concerned.
/// A step that this node cannot take anyway gets none, since it fails with its own error.
std::vector<std::string> objections_to(std::string_view step, const CookieState& own,
                                       const std::vector<MemberCookies>& members);

/// True if the two nodes still share a cookie after a restart of either, and of both.
bool share_cookie_after_restart(const CookieState& one, const CookieState& other);

}  // namespace warren::transport
