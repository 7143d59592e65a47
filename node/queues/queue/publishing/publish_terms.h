#pragma once
// The conditions that make a publish more than a list of messages. ../once/README.md describes
// them.

#include <cstdint>
#include <optional>
#include <vector>

#include "cluster/metadata/types.h"

namespace warren::broker {

/// Names a decision of a queue to pass a message on. The log has it before the message leaves.
struct TransferId {
  std::uint64_t tenure{0};  ///< names the leadership that has decided; 0 = there is no decision
  std::uint64_t number{0};  ///< counts from 1 within the tenure

  explicit operator bool() const { return tenure != 0; }
  bool operator==(const TransferId&) const = default;
};

/// The numbers [first, end).
struct NumberRange {
  std::uint64_t first{0}, end{0};
  bool operator==(const NumberRange&) const = default;
};

/// Tells a target which decisions of a source the records of a batch carry out.
struct Transfer {
  metadata::QueueUid source{0};
  std::uint64_t tenure{0};
  /// No earlier tenure has transfers left. It is 0 if the target has refused this tenure as too
  /// old, and the source has held its lease since.
  std::uint64_t oldest_tenure{0};
  std::vector<NumberRange> finished{};   ///< some numbers that the source will never send again
  std::vector<std::uint64_t> numbers{};  ///< by record number, or a single one for all records

  std::uint64_t number_of(std::uint32_t record) const {
    return record < numbers.size() ? numbers[record] : numbers.back();
  }
};

enum class Settle : std::uint8_t;

/// Deliveries that one holder settles alike.
struct CommitSettlement {
  std::uint64_t holder{0};
  Settle how{};
  std::vector<std::uint64_t> positions{};
};

/// A part of a transaction. Its batch has one record, which is a parcel.
struct CommitPiece {
  std::uint64_t commit{0};  ///< the id of the transaction; never 0
  std::uint32_t index{0};
  bool decides{false};  ///< it is the last piece
  bool is_by_operator{false};
  std::uint64_t heir{0};  ///< this holder has the deliveries if their client has left
  std::vector<CommitSettlement> settlements{};
};

struct PublishTerms {
  /// How the length limits that refuse publishes apply. Unless they apply to each message, the
  /// messages are stored in one record. With `all_or_none`, a refusal makes no dead letter, and a
  /// transfer whose messages have their own numbers is taken as far as it fits. For a commit's
  /// piece, `all_or_none` says that its parts wait for room in their targets.
  enum class Limits : std::uint8_t { each, all_or_none, waived };

  std::optional<Transfer> transfer{};
  std::optional<CommitPiece> commit{};
  Limits limits{Limits::each};
};

}  // namespace warren::broker
