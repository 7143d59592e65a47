#pragma once
// How changes of the catalogue reach the group's leader, whoever that is, and their answers come
// back: gathers, numbers, forwards, sends again, gives up. Pure; both sides, as every member may lead.

#include "base/defaults/cluster.h"
#include "base/requester.h"
#include "cluster/metadata/machine.h"
#include "cluster/raft/types.h"

#include <deque>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

namespace warren::metadata {

struct ProposerOptions {
  raft::NodeId self{};
  std::uint64_t incarnation{1};       ///< of this node; sequences begin anew with each
  Millis timeout_ms{defaults::kMetadataTimeoutMs};          ///< before a caller is told that it did not work
  Millis resend_ms{1'000};            ///< without an answer: perhaps it was lost
  Millis retry_ms{50};                ///< after a refusal
  std::size_t batch_bytes{512 << 10};
  std::size_t batch_parts{2'048};
  std::size_t in_flight{4};           ///< batches; more wait, and grow
  std::size_t waiting_bytes{64U << 20};
  std::size_t waiting_parts{65'536};
};

/// What the proposer needs of the node. Nothing here calls back at once but `failed`.
class ProposerLink {
 public:
  virtual ~ProposerLink() = default;
  /// Appends to the log as the leader of `term`. `failed` when it was refused (at once) or lost.
  virtual void append(raft::Term term, std::string batch, std::function<void(const Error&)> failed) = 0;
  virtual void send(raft::NodeId to, std::string frame) = 0;
  /// Asks for flush() soon.
  virtual void want_flush() = 0;
  virtual QueueUid next_uid() const = 0;
  /// As Machine::applied_sequence.
  virtual std::optional<std::uint64_t> applied_sequence(std::uint64_t origin,
                                                        std::uint64_t incarnation) const = 0;
  /// Who does not answer, for people: "rabbit@b, rabbit@c"; "" when nobody is known to be missing.
  virtual std::string missing() const = 0;
  virtual Millis steady_ms() const = 0;
  virtual Millis wall_ms() const = 0;
};

using ProposeDone = std::function<void(std::vector<Result<void>>)>;
/// none: waits for its results however long it takes. When a snapshot hides them it is brought forward
/// once more, so it must be commands that may be carried out twice. Never refused because too much waits.
enum class Deadline : std::uint8_t { normal, none };

/// Owner: the loop's thread. Order: parts are carried out in the order of submit(), except that a delayed part with a
/// requester may be overtaken.
/// Invariants: 1. a sequence names one batch for ever; sent again it may only lack parts whose
/// callers were told that they failed, or that have a requester; 2. every `done` is called once.
class Proposer {
 public:
  /// Requires: `link` outlives this.
  Proposer(ProposerOptions options, ProposerLink& link) : options_(options), link_(link) {}

  /// Brings commands forward as one part. `done` gets a result per command.
  /// Errors: exhausted (too much waits), timeout (no majority; sometimes the outcome is unknown), cancelled (the
  /// part was delayed and its requester has gone; nothing was changed).
  void submit(const std::vector<Command>& commands, ProposeDone done, Deadline deadline = Deadline::normal,
              const Requester& requester = {});
  /// Sends what gathered. Once per loop turn.
  void flush();
  /// Deadlines and repeats. While !idle(), every 20 ms or so.
  void tick();
  bool idle() const { return waiting_.empty() && sent_.empty(); }
  /// There is no majority, and will be none for a while: who waits is told now, not at its deadline.
  void give_up();
  /// Every caller that waits is told that it failed.
  void fail_all(const Error& error);

  // ---- from the machine (MachineHooks)
  void on_decided(const BatchHead& head, std::vector<PartResults> results);
  void on_skipped_to(std::uint64_t sequence);
  void on_leadership(const replica::Leadership& now);

  // ---- from the network
  void on_frame(raft::NodeId from, std::string_view frame);
  void on_peer_up(raft::NodeId peer);

  std::uint64_t refused_frames() const { return refused_frames_; }

 private:
  struct Part {
    std::uint32_t number{0};
    std::string bytes;
    std::uint32_t declares{0};
    std::size_t commands{0};
    Millis deadline{0};  // 0 = none
    ProposeDone done;    // empty: was told already
    Requester requester{};
    Validity validity{};
    Millis valid_until{0};     // steady time
    bool harms_if_late{false};  // it goes out once in each batch, and only while it is valid
    Millis submitted_at{0};
    Millis prompt_until{0};     // the steady time of the deadline with which it last went out
    bool was_refused_promptly{false};
  };
  struct SentBatch {
    std::uint64_t sequence;
    std::vector<Part> parts;
    raft::Term term{0};  // in which it was first sent
  };
  struct Accepted {
    std::uint64_t incarnation;
    std::uint64_t sequence;
  };
  enum class Kind : std::uint8_t { forward = 1, refusal = 2 };

  bool can_send() const { return leading_ || (leader_ != raft::kNoNode && leader_ != options_.self); }
  void send(SentBatch& batch);
  Millis leader_wall_ms() const;
  bool was_refused_for_clock(const Part& part) const;
  void submit_again(std::vector<Part> parts);
  void answer(Part& part, const Error& error);
  Error timed_out(bool sent, bool waited = true) const;
  void expire(Millis now, bool waited = true);
  void take(raft::NodeId from, const BatchHead& head, std::string batch);
  void append(raft::NodeId from, const BatchHead& head, std::string batch);
  void refuse(raft::NodeId to, std::uint64_t incarnation);
  void on_refused();

  ProposerOptions options_;
  ProposerLink& link_;

  // as the origin
  std::deque<Part> waiting_;
  std::size_t waiting_bytes_{0};
  std::deque<SentBatch> sent_;
  std::uint64_t next_sequence_{1};
  std::uint32_t next_number_{1};
  bool send_again_{false};   // with the next flush
  Millis send_again_at_{0};  // 0 = when nothing is heard
  Millis last_sent_ms_{0};
  Millis patience_ms_{options_.resend_ms};  // without an answer, before what is sent goes again
  Millis expire_at_{0};
  raft::Term term_{0};
  raft::NodeId leader_{};
  std::optional<Millis> leader_clock_;  // the leader's wall time is at least this node's steady time plus this

  // as the leader
  bool leading_{false};
  std::map<std::uint64_t, Accepted> accepted_;  // by origin, of this term
  QueueUid next_uid_{0};
  std::uint64_t refused_frames_{0};
};

}  // namespace warren::metadata
