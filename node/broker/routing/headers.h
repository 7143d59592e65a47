#pragma once
// Headers exchange: a binding's arguments are conditions on the message's headers.

#include "node/broker/routing/header_fields.h"
#include "node/broker/routing/matcher.h"

#include <map>
#include <string>
#include <tuple>

namespace warren::broker::routing {

/// The conditions of one binding.
class HeaderPattern {
 public:
  HeaderPattern(const FieldTable& arguments);
  HeaderPattern(HeaderPattern&&) noexcept = default;  // the views point into encoded_'s heap bytes
  HeaderPattern& operator=(HeaderPattern&&) noexcept = default;

  /// Shape: `fields` as read_fields gives them, `marks` = header_marks of them.
  bool matches(const std::vector<HeaderField>& fields, std::uint64_t marks) const;
  /// The hashes of the names and values that every matching message has.
  std::vector<std::uint64_t> required_values() const;

 private:
  std::unique_ptr<const std::string> encoded_;
  std::vector<HeaderField> conditions_;  // sorted by name
  std::uint64_t marks_{0};               // the bits that the conditions look for
  bool any_{false};
};

/// Two of 64 bits per field, one for its name and one for name and value: to see at a glance that a
/// pattern cannot match.
std::uint64_t header_marks(const std::vector<HeaderField>& fields);

/// Each binding is listed under one value that it requires, so a message meets only the bindings of
/// its own values, and those that require none. Adding or removing a binding takes logarithmic time.
class HeadersMatcher final : public Matcher {
 public:
  bool add(const BindingRef& binding) override;
  bool remove(const BindingRef& binding) override;
  void route(const RouteInput& input, Matches& out) override;
  void each(const UseBinding& use) const override;
  bool beyond_key() const override { return true; }

 private:
  using Identity = std::tuple<DestId, std::uint32_t, std::string>;  // dest, args, key
  struct Place {
    std::uint64_t list{0};
    std::size_t index{0};
  };
  using Places = std::map<Identity, Place>;
  struct Entry {
    DestId dest;
    HeaderPattern pattern;
    Places::iterator place;
  };

  std::uint64_t choose_list(const HeaderPattern& pattern) const;

  /// By the hash of a value. A list has no order, and its last entry fills a gap.
  std::map<std::uint64_t, std::vector<Entry>> lists_;
  Places places_;
  std::vector<HeaderField> fields_;    // scratch of route()
  std::vector<std::uint64_t> hashes_;  // the same
};

}  // namespace warren::broker::routing
