#pragma once
// Tracks the messages between source and destination: which ones the destination has confirmed, and
// which may therefore be acknowledged to the source. Pure.

#include <cstdint>
#include <deque>
#include <map>
#include <optional>
#include <vector>

namespace warren::shovel {

/// Each delivery is published once and in order, so publish sequence numbers map directly to
/// deliveries. Owner: the shovel.
class Unsettled {
 public:
  /// Records a published delivery. Requires: `tag` is higher than all earlier tags.
  void add(std::uint64_t tag) { entries_.push_back({tag, State::sent}), ++sent_; }
  /// Records the destination's answer for publish `number` (counted from 1), or with `multiple` for
  /// all up to it. Returns false if there is no such publish.
  bool settle(std::uint64_t number, bool multiple, bool accepted);
  /// Returns the tags of refused deliveries that must be requeued. Each tag is returned once.
  std::vector<std::uint64_t> take_refused();
  /// Removes up to `most` confirmed deliveries from the front. Returns the last of their tags, up
  /// to which the source may be acknowledged. There is none while has_overtaken().
  std::optional<std::uint64_t> take_accepted(std::size_t most);
  /// Removes all confirmed deliveries, also those behind an unconfirmed one. Returns their tags,
  /// each of which must be acknowledged by itself.
  std::vector<std::uint64_t> take_each_accepted();
  /// Whether take_each_accepted() has passed a delivery that is still here.
  bool has_overtaken() const { return !overtaken_.empty(); }

  std::size_t sent() const { return sent_; }          ///< without an answer
  std::size_t accepted() const { return accepted_; }  ///< not yet taken
  std::size_t refused() const { return refused_; }    ///< not yet taken

 private:
  enum class State : std::uint8_t { sent, accepted, refused, returned };
  struct Entry {
    std::uint64_t tag;
    State state;
  };
  void settle_one(Entry& entry, bool accepted);

  std::map<std::uint64_t, Entry> overtaken_;  ///< by publish number, which is below `first_`
  std::deque<Entry> entries_;
  std::uint64_t first_{1};  ///< the publish number of the first entry
  std::size_t sent_{0}, accepted_{0}, refused_{0};
};

}  // namespace warren::shovel
