#include "node/http/handlers/report_answer.h"

#include "base/json_text.h"
#include "base/plumbing/json_reader.h"
#include "node/http/server/call.h"

namespace warren::http {

namespace json = boost::json;

namespace {

class ReportAnswer final : public transport::CallSink {
 public:
  ReportAnswer(CallRef call, bool progress) : call_(std::move(call)), progress_(progress) {}

  bool row(const json::object& report) override {
    if (progress_) write_line(report, false);
    return true;
  }
  void done(const json::value& result) override {
    json::object report = result.as_object();
    const bool finished = flag_in(report, "finished");
    if (!finished) report["error"] = "interrupted";
    if (progress_) return write_line(report, true);
    Response response;
    response.status = finished ? 200 : 503;
    response.body = json_text(report);
    call_->respond(std::move(response));
  }
  void on_failure(const Error& error) override { call_->fail(error); }
  bool closed() const override { return call_->answered() && lines_.expired(); }
  Millis deadline_ms() const override { return 0; }
  const transport::PeerIdentity& peer() const override { return peer_; }
  Actor caller() const override { return actor_of(*call_); }

 private:
  /// Owner: the connection. A slow client gets only the latest report.
  struct Lines {
    std::string latest;
    bool last{false};
    std::function<void()> wake;

    Next write(std::string& out, const std::function<void()>& when_more) {
      if (latest.empty()) {
        wake = when_more;
        return Next::later;
      }
      out += std::exchange(latest, {});
      return last ? Next::end : Next::now;
    }
  };

  void write_line(const json::object& report, bool last) {
    const auto lines = call_->answered() ? lines_.lock() : std::make_shared<Lines>();
    if (!lines) return;
    lines->latest = json_text(report) + "\n";
    lines->last = last;
    if (lines->wake) std::exchange(lines->wake, nullptr)();
    if (call_->answered()) return;
    lines_ = lines;
    Response response;
    response.live = true;
    response.content_type = "application/x-ndjson";
    response.headers.emplace_back("x-accel-buffering", "no");
    response.more = [lines](std::string& out, const auto& wake) { return lines->write(out, wake); };
    call_->respond(std::move(response));
  }

  const CallRef call_;
  const bool progress_;
  std::weak_ptr<Lines> lines_;
  transport::PeerIdentity peer_;
};

}  // namespace

std::shared_ptr<transport::CallSink> report_answer(const CallRef& call, bool progress) {
  return std::make_shared<ReportAnswer>(call, progress);
}

}  // namespace warren::http
