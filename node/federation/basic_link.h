#pragma once
// The common part of exchange links and queue links: the two connections, the way of a message
// with its acknowledgement, new attempts after a failure, and the orderly end. Pure.

#include <array>
#include <cstdint>
#include <functional>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include "node/federation/hop_stamp.h"
#include "node/federation/link.h"
#include "node/federation/retained.h"
#include "node/shovel/client.h"
#include "node/shovel/unsettled.h"

namespace warren::federation {

/// Owner: the host's thread. Invariant: with `on-confirm`, a message is acknowledged upstream only
/// after the downstream has confirmed it, or if it has travelled far enough.
class BasicLink : public Link {
 public:
  BasicLink(LinkHost& host, Upstream upstream, Downstream downstream);
  ~BasicLink() override;
  BasicLink(const BasicLink&) = delete;
  BasicLink& operator=(const BasicLink&) = delete;

  void start(Millis now) final;
  void stop() final;
  void finish(bool clean_up, Millis now) final;
  void connected(End end, Millis now) final;
  void failed(End end, const std::string& why, Millis now) final;
  void on_bytes(End end, std::string_view bytes, Millis now) final;
  void on_tick(Millis now) final;
  amqp::Output* output(End end) final;
  bool reads(End end) const final;
  LinkStatus status() const final;
  const shovel::Uri& uri() const final { return upstream_.uris[uri_at_]; }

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

  /// Requires: that end is connected.
  shovel::Client& client(End end);
  /// Whether a call to that end may begin.
  bool is_free(End end) const;
  /// Returns the handler for the refusal of a passive declaration. It calls `missing` after a 404.
  std::function<void(std::uint16_t, const std::string&)> if_missing(Next missing);
  void consume(const std::string& queue, const FieldTable& arguments, const Next& done);
  void cancel();
  /// Stops the deliveries without cancelling the consumer, by leaving its prefetch used up.
  void hold_acknowledgements(bool holds);
  void run(std::string warning = {});
  void fail(End end, const std::string& why);
  /// Calls advance() if the link runs.
  void go_on();

  bool consuming() const { return consuming_; }
  std::uint64_t forwarded() const { return status_.forwarded; }
  Millis now() const { return now_; }

  const Upstream upstream_;
  const Downstream downstream_;
  std::optional<HopStamp> stamp_;  ///< set by prepare()

 private:
  class Side;
  enum class Phase : std::uint8_t {
    idle,
    connecting,
    preparing,
    running,
    waiting,   ///< for the next attempt
    draining,  ///< finish() waits for the last confirms
    closing,
    cleaning,  ///< on a connection of its own
    finished,  ///< the host has yet to be told
  };

  void connect(End end);
  void disconnect(End end);
  void leave();
  void on_open(End end);
  void on_end(End end, const std::string& why);
  void on_delivery(const shovel::Incoming& message);
  void on_confirm(std::uint64_t number, bool multiple, bool accepted);
  void retry_refused();
  void acknowledge_confirmed();
  void settle();
  void drain();
  void after_closing();
  void enter(LinkStatus::State state, std::string reason, std::string warning);
  Side& side(End end) const { return *sides_[static_cast<std::size_t>(end)]; }

  LinkHost& host_;
  shovel::Uri downstream_uri_;
  std::array<std::unique_ptr<Side>, 2> sides_;
  Phase phase_{Phase::idle};
  std::size_t uri_at_{0};
  Millis now_{0};
  Millis deadline_{0};     ///< of the phases from `waiting` to `cleaning`
  Millis requeued_at_{0};  ///< when refused messages were last requeued
  bool consuming_{false};  ///< deliveries may arrive
  bool cancelling_{false};
  std::string consumer_tag_;
  bool cleans_up_{false};
  std::string clean_up_problem_;
  shovel::Unsettled unsettled_;
  std::uint64_t published_{0};  ///< on this connection
  /// After the first refusal, later publishes are tracked here. The tags in `unsettled_` are all
  /// lower, so its acknowledgements never cover these messages.
  Retained retained_;
  std::uint64_t retained_from_{0};            ///< the first such sequence number; 0 = none
  Millis accepted_at_{0};                     ///< when the downstream last accepted such a message
  std::vector<std::uint64_t> accepted_tags_;  ///< of such messages, until they are acknowledged
  bool holds_acknowledgements_{false};
  LinkStatus status_;
};

}  // namespace warren::federation
