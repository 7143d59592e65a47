#pragma once
// Perl-compatible patterns of permissions, policies and validators: compiled once, kept by text,
// bounded in number and in the work one match may take. Owner: one thread per instance.

#include "base/defaults/broker.h"
#include "base/result.h"

#include <cstddef>
#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <string>
#include <string_view>

namespace warren::access {

inline constexpr std::uint32_t kMatchLimit = defaults::kRegexMatchLimit;       // steps; a hostile pattern ends in ~0.4 ms
inline constexpr std::uint32_t kSlower = 20;  // one that has once given up gets so many times fewer
inline constexpr std::size_t kPatternsMax = 1024;         // compiled ones kept, least recent go
inline constexpr std::size_t kPatternBytesMax = 64 * 1024;

/// Says whether the pattern can be compiled.
/// Errors: invalid_argument, with the reason and its place.
Result<void> check_pattern(std::string_view pattern);

/// Replaces every match. `$1` in the replacement stands for the first group. The pattern is compiled
/// for this call alone, and the work is not limited as it is in Patterns.
/// Errors: invalid_argument.
Result<std::string> replace_matches(std::string_view pattern, std::string_view subject,
                                    std::string_view replacement);

class Patterns {
 public:
  explicit Patterns(std::size_t capacity = kPatternsMax, std::uint32_t match_limit = kMatchLimit);
  ~Patterns();
  Patterns(const Patterns&) = delete;
  Patterns& operator=(const Patterns&) = delete;

  /// True when the pattern occurs anywhere in the subject (bytes, not characters). An empty pattern
  /// is an empty pattern: it matches everything; permissions give "" their own meaning.
  /// Errors: invalid_argument (pattern), exhausted (match limit).
  Result<bool> search(std::string_view pattern, std::string_view subject);
  /// As `search`, and false on an error.
  bool matches(std::string_view pattern, std::string_view subject);

  std::size_t size() const { return by_text_.size(); }

 private:
  struct Compiled;
  struct Machine;
  Compiled* find_or_compile(std::string_view pattern);

  const std::size_t capacity_;
  const std::uint32_t match_limit_;
  std::list<Compiled> recent_;  // most recent first
  std::map<std::string, std::list<Compiled>::iterator, std::less<>> by_text_;
  std::unique_ptr<Machine> machine_;
};

}  // namespace warren::access
