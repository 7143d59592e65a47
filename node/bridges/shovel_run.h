#pragma once
// One shovel on the node that runs it, with its two links, its log messages and its status for
// listings.

#include <boost/json/object.hpp>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "node/bridges/engine_links.h"
#include "node/bridges/place_record.h"
#include "node/net/socket_session.h"
#include "node/shovel/shovel.h"

namespace warren::server {

/// Owner: the loop's thread.
class ShovelRun final : private shovel::ShovelHost {
 public:
  /// A `parameter` without a component stands for a static shovel. `done` is called from the loop
  /// when the shovel has moved all its messages and its parameter should be deleted.
  ShovelRun(SocketShared& shared, const metadata::ParameterDef& parameter,
            const shovel::Defaults& defaults, std::function<void()> done);
  ~ShovelRun() override;
  ShovelRun(const ShovelRun&) = delete;
  ShovelRun& operator=(const ShovelRun&) = delete;

  void tick();
  /// Ends the shovel in order (Shovel::drain). `done` is called from the loop, and may destroy it.
  void drain(std::function<void()> done);
  /// Ends the shovel in order, and starts it again.
  void restart();
  /// Stores the shovel's place in its source stream, if it has one.
  void store_place(bool at_once);
  const metadata::ParameterDef& parameter() const { return parameter_; }
  /// Its row in shovel_status, without the node.
  boost::json::object row() const;

 private:
  void connect(shovel::End end, const shovel::Uri& uri) override;
  void disconnect(shovel::End end) override { links_.disconnect(end); }
  void finished() override;
  void drained() override;
  void status_changed() override;
  std::int64_t wall_s() const override { return shared_.loop.wall_ms() / 1000; }
  shovel::MoveHost* moves() override { return &links_.moves(); }
  std::optional<bool> is_stream(const std::string& queue) const override;
  std::optional<shovel::StreamStart> open_stream(const std::string& queue) override;
  void forget_stream() override { place_.end_pass(); }
  void note_offset(std::optional<std::int64_t> offset) override {
    place_.note_offset(links_.publishes(), offset, shovel_->stream_place());
  }
  /// Null unless the source is a queue of this cluster.
  const metadata::QueueDef* own_source(const std::string& queue) const;
  /// 0 unless the destination is a queue of this cluster, and exists.
  metadata::QueueUid own_destination() const;
  void resume_for_new_destination();
  void tell() const;

  SocketShared& shared_;
  const metadata::ParameterDef parameter_;
  const std::function<void()> done_;
  std::function<void()> on_drained_;
  std::string fault_;  ///< why the parameter cannot be carried out
  EngineLinks links_{shared_, "shovel", "a shovel"};
  PlaceRecord place_{shared_.broker, parameter_};
  std::optional<shovel::Shovel> shovel_;
  std::int64_t changed_s_;
  metadata::QueueUid tried_destination_{0};  ///< own_destination() at the last attempt
  bool finished_{false};
  Millis finished_at_{0};
  std::shared_ptr<char> alive_{std::make_shared<char>()};
};

/// The status row of a shovel that is about to start.
boost::json::object waiting_shovel_row(const metadata::ParameterDef& parameter);
/// The row of a shovel that no node runs, and why.
boost::json::object idle_shovel_row(const metadata::ParameterDef& parameter,
                                    const std::string& why);

}  // namespace warren::server
