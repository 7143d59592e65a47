#pragma once
// The frames of one peer and one kind of traffic that wait for their bodies, or behind such a
// frame. Pure. Owner: BodyLinks.

#include <cstddef>
#include <deque>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "node/queues/references/body_window.h"
#include "node/queues/references/local_copies.h"

namespace warren::references {

/// Invariant: a frame leaves exactly as it was sent, and in its order, or it is lost.
class HeldFrames {
 public:
  using Frame = std::shared_ptr<const std::string>;
  /// A body may be on its way in other traffic or from another node, or be read from the disc.
  static constexpr Millis kPatienceMs = 20;
  /// A frame is lost if the sender has not supplied its bodies after this time.
  static constexpr Millis kAnswerMs = 250;

  /// Where bodies are looked for.
  struct Sources {
    BodyWindow& window;
    LocalCopies* copies;  ///< may be null
  };
  /// The outcome for the first frame.
  struct Next {
    Frame frame;  ///< null if it is lost
  };

  HeldFrames(raft::NodeId self, raft::NodeId peer) : self_(self), peer_(peer) {}

  /// Adds the bodies that the frame contains to the window at once, because earlier frames may wait
  /// for them.
  void add(Frame frame, const std::vector<Mention>& mentions, const Sources& sources, Millis now);
  /// Looks for the missing bodies of the first frames.
  void resolve(const Sources& sources);
  void on_answer(const BodyAnswer& answer, const Frame& frame);
  /// Returns nothing while the first frame waits. It is lost if `must_shrink` and it would wait.
  std::optional<Next> take_next(Millis now, bool must_shrink);
  /// Returns the requests that are due, at most one for each form of reference.
  std::vector<BodyRequest> take_requests(Millis now);

  bool empty() const { return frames_.empty(); }
  /// The bytes of the frames, and of the bodies that have been found for them.
  std::size_t bytes() const { return bytes_; }

 private:
  enum class State : std::uint8_t { awaited, absent, requested, gone, found };
  struct Gap {
    Mention mention;
    State state{State::awaited};
    raft::Slice body{};
    Millis requested_ms{0};
  };
  struct Held {
    Frame frame;
    std::vector<Gap> gaps;
    std::size_t restored_bytes{0};
  };

  void note_holders(BodyWindow::Body& body, const Mention& mention) const;
  /// Visits the missing bodies of the first frames.
  template <class Visit>
  void each_near_gap(const Visit& visit);
  void look_for(Gap& gap, const Sources& sources);
  void fill(Gap& gap, raft::Slice body);
  static Frame restore(const Held& held);

  raft::NodeId self_, peer_;
  std::deque<Held> frames_;
  Millis first_since_ms_{0};  ///< when the first frame became the first
  std::size_t bytes_{0};
  bool has_absent_{false};
};

}  // namespace warren::references
