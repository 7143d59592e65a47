#pragma once
// The common part of exchange links and queue links, on the engine of node/shovel: the way of a
// message with its acknowledgement, failures, and the clean-up. Pure.

#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "node/federation/hop_stamp.h"
#include "node/federation/link.h"

namespace warren::federation {

/// Owner: the host's thread. Invariant: with `on-confirm`, a message is acknowledged upstream only
/// after the downstream has confirmed it, or if it has travelled far enough.
class BasicLink : public Link {
 public:
  BasicLink(LinkHost& host, Upstream upstream, Downstream downstream);

  void finish(bool clean_up, Millis now) final;
  bool reads(End end) const final;
  bool keeps_refused() const final;
  LinkStatus status() const final;

 protected:
  using Next = std::function<void()>;

  /// Declares what the link needs upstream, and calls run() in the end.
  virtual void prepare() = 0;
  /// Sends whatever is due. It is called after each input while the link runs.
  virtual void advance() = 0;
  virtual amqp::BasicPublish destination_of(std::string_view routing_key) const = 0;
  /// Whether the link leaves anything upstream that clean_up() should delete.
  virtual bool has_resources() const { return false; }
  virtual void clean_up(const Next& done) { done(); }
  /// Returns true if the link should connect again at once, because it has another way to prepare.
  virtual bool has_fallback(const std::string& /*why*/) { return false; }

  /// Whether a call to that end may begin.
  bool is_free(End end) const;
  /// Returns the handler for the refusal of a passive declaration. It calls `missing` after a 404.
  std::function<void(std::uint16_t, const std::string&)> if_missing(Next missing);
  /// Prepares the downstream for the messages of this queue.
  void prepare_downstream(const std::string& queue, const Next& done);
  void consume(const std::string& queue, const FieldTable& arguments, const Next& done);
  /// Stops the deliveries without cancelling the consumer, by leaving its prefetch used up.
  void hold_acknowledgements(bool holds);
  void run(std::string warning = {});
  void fail(End end, const std::string& why) final;
  /// Calls advance() if the link runs.
  void go_on();

  std::uint64_t forwarded() const { return forwarded_; }
  Millis now() const { return now_; }

  const Upstream upstream_;
  const Downstream downstream_;
  std::optional<HopStamp> stamp_;  ///< set by prepare()

 private:
  std::unique_ptr<shovel::Endpoint> make_endpoint(End end, shovel::ClientHandler& handler) final;
  void on_start() final;
  void on_open(End end) final;
  void on_both_open() final;
  void on_delivery(const shovel::Incoming& message) final;
  Result<void> publish(const shovel::Incoming& message) final;
  void on_confirm(std::uint64_t number, bool multiple, bool accepted) final;
  void on_both_closed() final;
  void settle() final;
  void tick() final;
  bool expects_answers(End end) const final;
  void before_disconnect(shovel::Endpoint& endpoint) final;
  void leave() final;

  void acknowledge_confirmed() final;
  /// Returns false if the message has travelled far enough. Errors: it is malformed.
  Result<bool> forward(const shovel::Incoming& message);
  void enter(LinkStatus::State state, std::string reason, std::string warning);

  LinkHost& host_;
  Millis accepted_at_{0};  ///< when the downstream last accepted a message
  bool cleans_up_{false};
  std::string clean_up_problem_;
  bool holds_acknowledgements_{false};
  LinkStatus status_;
};

}  // namespace warren::federation
