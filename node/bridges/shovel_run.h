#pragma once
// One shovel on the node that runs it: its two links, what it says in the log, and its state for
// lists.

#include <array>
#include <boost/json/object.hpp>
#include <functional>
#include <memory>
#include <optional>
#include <string>

#include "node/bridges/shovel_link.h"
#include "node/net/socket_session.h"
#include "node/shovel/shovel.h"

namespace warren::server {

/// Owner: the loop's thread.
class ShovelRun final : private shovel::ShovelHost {
 public:
  /// A `parameter` without a component stands for a static shovel.
  /// `done`: it has moved what it was made for, and its parameter is to go. Called from the loop.
  ShovelRun(SocketShared& shared, const metadata::ParameterDef& parameter,
            const shovel::Defaults& defaults, std::function<void()> done);
  ~ShovelRun() override;
  ShovelRun(const ShovelRun&) = delete;
  ShovelRun& operator=(const ShovelRun&) = delete;

  void tick();
  /// Leaves both ends and begins anew.
  void restart();
  const metadata::ParameterDef& parameter() const { return parameter_; }
  /// Its row in shovel_status, without the node.
  boost::json::object row() const;

 private:
  class Port;

  void connect(shovel::End end, const shovel::Uri& uri) override;
  void disconnect(shovel::End end) override;
  void finished() override;
  void status_changed() override;
  std::int64_t wall_s() const override { return shared_.loop.wall_ms() / 1000; }
  /// After each call of the shovel: both ends may have something to send, or read again.
  void go_on();
  void tell() const;

  SocketShared& shared_;
  const metadata::ParameterDef parameter_;
  const std::function<void()> done_;
  std::string fault_;  ///< why the parameter cannot be carried out
  std::array<std::unique_ptr<Port>, 2> ports_;
  std::optional<shovel::Shovel> shovel_;
  std::int64_t changed_s_;
  bool finished_{false};
  Millis finished_at_{0};
  std::shared_ptr<char> alive_{std::make_shared<char>()};
};

/// The row of a shovel that begins soon.
boost::json::object waiting_shovel_row(const metadata::ParameterDef& parameter);
/// The row of a shovel that no node runs, and why.
boost::json::object idle_shovel_row(const metadata::ParameterDef& parameter,
                                    const std::string& why);

}  // namespace warren::server
