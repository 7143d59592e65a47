#pragma once
// The sink through which a request of the API calls a control method.

#include <boost/json.hpp>
#include <functional>
#include <optional>
#include <string>
#include <utility>

#include "node/http/server/call.h"
#include "node/http/server/disclosure.h"

namespace warren::http {

/// Keeps what a control method answers.
class Collector final : public transport::CallSink {
 public:
  Collector(const Call& call, std::function<void(Collector&)> on_end)
      : on_end_(std::move(on_end)), caller_(actor_of(call)) {}

  /// Calls a control method of this node. Its answer passes through the user's Disclosure.
  static void call_method(Call& call, std::string_view method, const boost::json::object& args,
                          const std::shared_ptr<Collector>& sink);

  bool row(const boost::json::object& row) override;
  void done(const boost::json::value& value) override;
  void on_failure(const Error& why) override;
  bool closed() const override { return ended; }
  Millis deadline_ms() const override { return 0; }
  const transport::PeerIdentity& peer() const override { return peer_; }
  Actor caller() const override { return caller_; }

  bool ended{false};
  std::function<void(const boost::json::object&)> on_row;  ///< takes them instead of `rows`
  boost::json::array rows;
  boost::json::value result;
  std::optional<Error> error;

 private:
  void finish() {
    ended = true;
    on_row = nullptr;
    disclosure_.reset();
    if (on_end_) std::exchange(on_end_, nullptr)(*this);
  }

  std::function<void(Collector&)> on_end_;
  transport::PeerIdentity peer_;
  const Actor caller_;
  std::unique_ptr<Disclosure> disclosure_;  ///< null if the method has no marked fields
};

}  // namespace warren::http
