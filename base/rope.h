#pragma once
// A byte sequence made of several buffers, which is passed on without copying. Owner: the caller.

#include <algorithm>
#include <cstddef>
#include <memory>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

namespace warren {

/// Consists of a string that the rope owns and of shared buffers inserted at offsets in that
/// string. Large message bodies are shared buffers, so they are not copied.
class Rope {
 public:
  Rope() = default;
  explicit Rope(std::string text) : text_(std::move(text)) {}

  /// Text appended to this string follows all parts added so far.
  std::string& text() { return text_; }
  void share(std::string_view bytes, std::shared_ptr<const void> owner) {
    parts_.push_back({text_.size(), bytes, std::move(owner)});
    shared_ += bytes.size();
  }
  /// Appends a range of another rope, sharing that rope's shared buffers.
  void append(const Rope& from, std::size_t offset, std::size_t length) {
    from.walk(offset, [&](std::string_view piece, const std::shared_ptr<const void>* owner) {
      piece = piece.substr(0, length);
      length -= piece.size();
      if (owner != nullptr) {
        share(piece, *owner);
      } else {
        text_.append(piece);
      }
      return length > 0;
    });
  }
  std::size_t size() const { return text_.size() + shared_; }
  /// Empties the rope. The string keeps its capacity.
  void clear() {
    text_.clear();
    parts_.clear();
    shared_ = 0;
  }

  /// Calls `take` with each piece from `offset` on, in order, until `take` returns false.
  template <class Take>
  void each(std::size_t offset, const Take& take) const {
    walk(offset, [&](std::string_view piece, const auto*) { return take(piece); });
  }
  std::string flat() && {
    if (parts_.empty()) return std::move(text_);
    std::string all;
    all.reserve(size());
    each(0, [&all](std::string_view piece) {
      all.append(piece);
      return true;
    });
    return all;
  }

 private:
  struct Part {
    std::size_t at;  ///< the offset in `text_` at which the part is inserted
    std::string_view bytes;
    std::shared_ptr<const void> owner;
  };

  template <class Take>
  void walk(std::size_t offset, const Take& take) const {
    std::size_t at = 0;  // in the text
    const auto give = [&](std::string_view piece, const std::shared_ptr<const void>* owner) {
      const std::size_t skipped = std::min(offset, piece.size());
      offset -= skipped;
      piece.remove_prefix(skipped);
      return piece.empty() || take(piece, owner);
    };
    for (const Part& part : parts_) {
      if (!give(std::string_view(text_).substr(at, part.at - at), nullptr)) return;
      at = part.at;
      if (!give(part.bytes, &part.owner)) return;
    }
    give(std::string_view(text_).substr(at), nullptr);
  }

  std::string text_;
  std::vector<Part> parts_;
  std::size_t shared_{0};
};

}  // namespace warren
