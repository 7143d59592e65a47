#pragma once
// Replaces the bodies that a peer has with references, in the frames that go to that peer.
// Pure. Owner: BodyLinks.

#include <cstddef>
#include <map>
#include <span>

#include "node/queues/references/body_window.h"
#include "node/queues/references/local_copies.h"

namespace warren::references {

class FramePacker {
 public:
  struct Packed {
    Rope frame;
    std::size_t saved_bytes{0};
    std::size_t saved_delivered_bytes{0};  ///< the part of them that were deliveries
  };

  /// The names of this node begin behind `first_name`.
  FramePacker(BodyWindow& window, BodyName first_name) : window_(window), last_name_(first_name) {}

  /// A frame without large bodies stays as it is. `copies` may be null.
  Packed pack(raft::NodeId to, Rope frame, std::span<const DeliveredRecord> delivered,
              const LocalCopies* copies, Millis now);
  /// The peer could not resolve references of this form. It gets bytes instead for a while, which
  /// is longer after each further miss.
  void on_miss(raft::NodeId peer, Mention::Form form, Millis now);

 private:
  struct Pause {
    Millis until{0}, length{0};
  };
  struct Pauses {
    Pause names, places;
  };
  struct Packing;

  BodyWindow::Body& look_up(std::string_view bytes, Packing& packing);
  Mention mention(std::string_view bytes, const LogPlace& place, Packing& packing);
  void add_records(std::string_view records, Packing& packing);

  BodyWindow& window_;
  BodyName last_name_;
  std::map<raft::NodeId, Pauses> pauses_;
};

}  // namespace warren::references
