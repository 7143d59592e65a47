#include "node/runtime/own_call.h"

#include <atomic>
#include <boost/asio/steady_timer.hpp>
#include <chrono>
#include <utility>

#include "cluster/transport/calls/call_args.h"
#include "node/runtime/node.h"

namespace warren::server {
namespace json = boost::json;

namespace {

/// Receives the answer of a control method that this node calls on itself.
class OwnCallSink final : public transport::CallSink {
 public:
  OwnCallSink(Loop& loop, Millis deadline, cluster_access::Reply reply)
      : loop_(loop), deadline_(deadline), reply_(std::move(reply)) {}

  bool row(const json::object& row) override {
    rows_.emplace_back(row);
    return true;
  }
  bool done_text(std::string& result) override {
    end(cluster_access::Body{{}, std::move(result)});
    return true;
  }
  void done(const json::value& result) override {
    cluster_access::Body body;
    if (result.is_object())
      for (const auto& [key, value] : result.get_object()) {
        if (key == transport::kRawBytesKey && value.is_string())
          body.bytes = std::string_view(value.get_string());
        else
          body.fields[key] = value;
      }
    if (!rows_.empty()) body.fields["rows"] = std::move(rows_);
    end(std::move(body));
  }
  void on_failure(const Error& error) override { end(error); }
  bool closed() const override { return ended_; }
  Millis deadline_ms() const override { return deadline_; }
  const transport::PeerIdentity& peer() const override { return nobody_; }

 private:
  void end(Result<cluster_access::Body> answer) {
    if (ended_.exchange(true)) return;
    loop_.post([&loop = loop_, reply = std::move(reply_), answer = std::move(answer)]() mutable {
      loop.refresh();
      reply(std::move(answer));
    });
  }

  Loop& loop_;
  const Millis deadline_;
  cluster_access::Reply reply_;
  json::array rows_;
  std::atomic<bool> ended_{false};
  const transport::PeerIdentity nobody_{};
};

}  // namespace

void call_own_node(Node& node, const std::string& method, cluster_access::Body request,
                   Millis limit, cluster_access::Reply reply) {
  if (!request.bytes.empty()) request.fields[transport::kRawBytesKey] = request.bytes;
  const auto timer = std::make_shared<boost::asio::steady_timer>(
      node.loop().io(), std::chrono::milliseconds(2 * limit));
  const auto sink = std::make_shared<OwnCallSink>(
      node.loop(), limit,
      [weak = std::weak_ptr(timer), reply = std::move(reply)](Result<cluster_access::Body> answer) {
        if (const auto waiting = weak.lock()) waiting->cancel();
        reply(std::move(answer));
      });
  timer->async_wait([timer, sink](const boost::system::error_code& cancelled) {
    if (!cancelled) sink->fail(Errc::timeout, "no answer in time");
  });
  node.call(method, std::move(request.fields), sink);
}

}  // namespace warren::server
