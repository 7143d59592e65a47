#pragma once
// The transfers (../queues/queue/once/README.md) that a queue has decided or received, as a backup
// carries them. docs/reference/backup-format.md describes the bytes.

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace warren::broker {

struct SliceTransfers {
  /// The messages [position, position + count) are on their way, with the numbers from `number` on.
  struct Decision {
    /// `other` stands for a due message, and for the deaths that ContentsSlice::Returned names.
    enum class Cause : std::uint8_t { other, expired, dropped };
    std::uint64_t position{0}, count{1};
    std::uint64_t tenure{0}, number{0};
    Cause cause{Cause::other};
    std::uint64_t end() const { return position + count; }
    bool operator==(const Decision&) const = default;
  };
  /// The numbers [first, end).
  struct Numbers {
    std::uint64_t first{0}, end{0};
    bool operator==(const Numbers&) const = default;
  };
  /// The transfers of one tenure that the queue must not take again.
  struct Receipt {
    std::uint64_t source{0};  ///< a uid
    std::uint64_t tenure{0};
    std::vector<Numbers> numbers{};  ///< ascending, and not empty
    bool operator==(const Receipt&) const = default;
  };

  std::vector<Decision> decisions{};  ///< ascending
  std::vector<Receipt> receipts{};

  bool empty() const { return decisions.empty() && receipts.empty(); }
  /// Null if the message is not on its way.
  const Decision* find(std::uint64_t position) const;
  /// Requires: it follows all decisions that are here.
  void add(const Decision& decision);

  std::string encode() const;
  /// Returns nothing unless the bytes are whole, valid, and not empty().
  static std::optional<SliceTransfers> decode(std::string_view bytes);
  bool operator==(const SliceTransfers&) const = default;
};

}  // namespace warren::broker
