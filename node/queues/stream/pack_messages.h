#pragma once
// Turns the entries of a pack into ordinary records, for readers of AMQP, MQTT and STOMP.

#include <cstdint>
#include <string>
#include <string_view>
#include <utility>

#include "node/queues/stream/entry_pack.h"

namespace warren::broker {

/// Returns a block with the record of an AMQP 1.0 message, or null if `message` is not one.
using EntryDecoder = BlockRef (*)(std::string_view message, std::string_view stream, Millis ms);
/// Sets the decoder for the whole process. Without one, each entry becomes the body of a message.
void set_entry_decoder(EntryDecoder decoder);

/// The messages get the default exchange, and the stream's name as their routing key. A sub-entry
/// that cannot be unpacked becomes one message, whose headers say so.
class PackMessages {
 public:
  struct Message {
    BlockRef record;
    std::uint32_t positions{1};  ///< that it stands for
  };

  /// Begins after `skip` records. The pack's bytes and `stream` outlive this object.
  PackMessages(const EntryPack& pack, std::uint32_t skip, std::string_view stream, Millis ms);
  PackMessages(const PackMessages&) = delete;
  PackMessages& operator=(const PackMessages&) = delete;

  /// Returns a null record at the end.
  Message take();
  /// Returns the bytes that have been decompressed since the last call, also in vain.
  std::size_t take_inflated_bytes() { return std::exchange(inflated_bytes_, 0); }
  std::size_t memory_bytes() const { return sizeof *this + inflated_.capacity(); }

 private:
  /// Returns false if the sub-entry cannot be unpacked.
  bool open_batch(const PackedEntry& entry);
  BlockRef record_of(std::string_view message) const;

  std::string_view entries_;
  std::uint32_t skip_;
  std::string_view stream_;
  Millis ms_;
  std::string_view batch_;  ///< the remaining entries of the open sub-entry
  std::string inflated_;
  std::size_t inflated_bytes_{0};
};

}  // namespace warren::broker
