#pragma once
// The primary's side of copying definitions: it tells one standby what has changed since it last
// asked. Pure.

#include <cstdint>
#include <map>
#include <memory>
#include <optional>
#include <string>

#include "node/standby/link/definition_walk.h"
#include "node/standby/link/site_env.h"

namespace warren::standby {

/// The entries of an answer's bytes. Each is followed by a string with a four-byte length.
enum class DefinitionChange : std::uint8_t {
  put = 1,    ///< an encoded command
  erase = 2,  ///< a key
};

/// Owner: the connection. Memory: one key and one hash for each definition.
class DefinitionFeed {
 public:
  static constexpr std::size_t kPageBytes = 64 << 10;

  explicit DefinitionFeed(SiteEnv& env) : env_(env) {}

  /// Answers with a page of changes. The field `more` says that the comparison has further pages,
  /// and `took_ms` how long this page took. Errors: conflict, while another page is being made.
  void next_page(Reply reply);

 private:
  struct Sent {
    std::uint64_t hash{0};   ///< for an entry of client state, its revision
    std::uint64_t round{0};  ///< the last comparison that found it
  };

  bool step();
  bool sweep();
  void compare(const metadata::Command& command);

  SiteEnv& env_;
  std::map<std::string, Sent> sent_;
  std::optional<std::uint64_t> version_;  ///< of the catalogue when the last comparison began
  std::uint64_t round_{0};
  std::optional<DefinitionWalk> walk_;
  std::optional<std::string> sweep_from_;  ///< set while deleted definitions are looked for
  std::string page_;
  bool busy_{false};
  const std::shared_ptr<char> alive_{std::make_shared<char>()};
};

}  // namespace warren::standby
