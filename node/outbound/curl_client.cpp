#include "node/outbound/curl_client.h"

#include <algorithm>
#include <chrono>
#include <cstdint>
#include <list>
#include <map>
#include <memory>
#include <mutex>
#include <thread>
#include <utility>

#include "node/outbound/connection_pools.h"
#include "node/outbound/transfer.h"

namespace warren::outbound {

namespace {

constexpr std::size_t kRunningMax = 256;  // each has a socket
constexpr std::size_t kRequestsMax = 16'384;
/// This many requests may run at first, and one more after each pause while others wait.
constexpr std::size_t kRunningAtFirst = 8;
constexpr int kGrowthPauseMs = 4;
/// A request that takes longer puts its pool in doubt.
constexpr Millis kLateMs = 2'000;
/// The longest sleep while requests run or wait. After libcurl 7.88 has read an HTTP/2 answer, it
/// needs one more call to finish the request, and sometimes has no timer for that call.
constexpr int kPollWhileRunningMs = 50;
constexpr int kPollWithConnectionsMs = 1'000;
constexpr int kPollIdleMs = 60'000;

Millis steady_now_ms() {
  using std::chrono::duration_cast, std::chrono::milliseconds, std::chrono::steady_clock;
  return duration_cast<milliseconds>(steady_clock::now().time_since_epoch()).count();
}

/// Whether the request may have reached a host that the service has left. The status 400 is how an
/// issuer refuses a user.
bool suggests_a_move(const Result<HttpResponse>& result) {
  return !result || (result->status >= 300 && result->status != 400);
}

/// The thread that drives libcurl. It knows a request only by its number, so that the owner's
/// callbacks never leave the owner's thread.
class TransferThread {
 public:
  using Finished = std::function<void(std::uint64_t id, Result<HttpResponse>)>;

  explicit TransferThread(Finished finished) : finished_(std::move(finished)) {
    initialise_curl();
    multi_ = curl_multi_init();
    // This limit counts busy connections too. A lower one would close each after its request.
    curl_multi_setopt(multi_, CURLMOPT_MAXCONNECTS, static_cast<long>(kRunningMax));
    thread_ = std::thread([this] { serve(); });
  }
  ~TransferThread() {
    {
      const std::lock_guard held(lock_);
      ends_ = true;
    }
    curl_multi_wakeup(multi_);
    thread_.join();
    for (const auto& [handle, running] : running_) curl_multi_remove_handle(multi_, handle);
    running_.clear();
    pools_ = {};
    curl_multi_cleanup(multi_);
  }
  TransferThread(const TransferThread&) = delete;
  TransferThread& operator=(const TransferThread&) = delete;

  void add(std::uint64_t id, HttpRequest request) {
    const Millis deadline = steady_now_ms() + request.timeout_ms;
    {
      const std::lock_guard held(lock_);
      arrived_.push_back({id, deadline, std::move(request)});
    }
    curl_multi_wakeup(multi_);
  }

 private:
  struct Waiting {
    std::uint64_t id;
    Millis deadline_ms;
    HttpRequest request;
  };
  struct Running {
    std::uint64_t id;
    Millis began_ms;
    std::shared_ptr<ConnectionPool> pool;  // before the transfer, which must be destroyed first
    std::unique_ptr<Transfer> transfer;
  };

  void serve() {
    while (take_arrived()) {
      const Millis now = steady_now_ms();
      review_pools(now);
      start_waiting(now);
      int still_running = 0;
      curl_multi_perform(multi_, &still_running);
      if (collect_finished()) continue;
      curl_multi_poll(multi_, nullptr, 0, longest_sleep_ms(), nullptr);
    }
  }

  int longest_sleep_ms() const {
    if (!waiting_.empty() && room_ < kRunningMax) return kGrowthPauseMs;
    if (!running_.empty()) return kPollWhileRunningMs;
    return pools_.empty() ? kPollIdleMs : kPollWithConnectionsMs;
  }

  void review_pools(Millis now) {
    for (const auto& [handle, running] : running_)
      if (now >= running.began_ms + kLateMs) running.pool->doubt();
    if (pools_.drop_ended(now)) room_ = std::max(kRunningAtFirst, running_.size());
  }

  /// Returns whether a further request may run.
  bool make_room(Millis now) {
    if (running_.size() == room_ && room_ < kRunningMax && now >= grown_ms_ + kGrowthPauseMs) {
      ++room_;
      grown_ms_ = now;
    }
    return running_.size() < room_;
  }

  /// Returns false when the thread should end.
  bool take_arrived() {
    const std::lock_guard held(lock_);
    waiting_.splice(waiting_.end(), arrived_);
    return !ends_;
  }

  void start_waiting(Millis now) {
    for (; !waiting_.empty(); waiting_.pop_front()) {
      Waiting& next = waiting_.front();
      if (next.deadline_ms <= now) {
        finished_(next.id, make_error(Errc::timeout, "no answer in time"));
        continue;
      }
      if (!make_room(now)) return;
      next.request.timeout_ms = next.deadline_ms - now;
      auto pool = pools_.pool_for(next.request, now);
      auto transfer = std::make_unique<Transfer>(std::move(next.request));
      CURL* handle = transfer->handle();
      if (handle != nullptr && pool->handle() != nullptr &&
          curl_easy_setopt(handle, CURLOPT_SHARE, pool->handle()) == CURLE_OK &&
          curl_multi_add_handle(multi_, handle) == CURLM_OK)
        running_.emplace(handle, Running{next.id, now, std::move(pool), std::move(transfer)});
      else
        finished_(next.id, transfer->outcome(CURLE_FAILED_INIT));
    }
  }

  /// Returns whether a request has ended, which makes room for another.
  bool collect_finished() {
    bool any = false;
    int left = 0;
    while (const CURLMsg* message = curl_multi_info_read(multi_, &left)) {
      if (message->msg != CURLMSG_DONE) continue;
      const auto ended = running_.extract(message->easy_handle);
      auto result = ended.mapped().transfer->outcome(message->data.result);
      // libcurl keeps a silent HTTP/2 connection, and the idle ones may be as dead as this one.
      if (message->data.result == CURLE_OPERATION_TIMEDOUT) ended.mapped().pool->end();
      if (suggests_a_move(result)) ended.mapped().pool->doubt();
      curl_multi_remove_handle(multi_, ended.key());
      finished_(ended.mapped().id, std::move(result));
      any = true;
    }
    return any;
  }

  const Finished finished_;
  CURLM* multi_{nullptr};
  ConnectionPools pools_;              // for new requests
  std::size_t room_{kRunningAtFirst};  // for running requests
  Millis grown_ms_{0};
  std::list<Waiting> waiting_;
  std::map<CURL*, Running> running_;
  std::mutex lock_;  // guards the next two members
  std::list<Waiting> arrived_;
  bool ends_{false};
  std::thread thread_;
};

class CurlClient final : public HttpClient {
 public:
  explicit CurlClient(PostToOwner post) : post_(std::move(post)) {}

  void send(HttpRequest request, HttpDone done) override {
    const std::uint64_t id = next_id_++;
    callbacks_->emplace(id, std::move(done));
    if (callbacks_->size() > kRequestsMax)
      return deliver(id, make_error(Errc::exhausted, "too many requests wait for an answer"));
    if (!thread_)
      thread_ = std::make_unique<TransferThread>(
          [this](std::uint64_t ended, Result<HttpResponse> result) {
            deliver(ended, std::move(result));
          });
    thread_->add(id, std::move(request));
  }

 private:
  using Callbacks = std::map<std::uint64_t, HttpDone>;

  /// Either thread calls this.
  void deliver(std::uint64_t id, Result<HttpResponse> result) const {
    post_([weak = std::weak_ptr(callbacks_), id, result = std::move(result)]() mutable {
      auto callbacks = weak.lock();
      if (!callbacks) return;
      const auto entry = callbacks->extract(id);
      callbacks.reset();  // the callback may destroy the client
      entry.mapped()(std::move(result));
    });
  }

  const PostToOwner post_;
  const std::shared_ptr<Callbacks> callbacks_{std::make_shared<Callbacks>()};
  std::uint64_t next_id_{0};
  std::unique_ptr<TransferThread> thread_;  // the last, because it uses the members above
};

}  // namespace

std::unique_ptr<HttpClient> make_curl_client(PostToOwner post) {
  return std::make_unique<CurlClient>(std::move(post));
}

Result<HttpResponse> fetch(HttpRequest request) {
  Transfer transfer(std::move(request));
  CURL* handle = transfer.handle();
  return transfer.outcome(handle == nullptr ? CURLE_FAILED_INIT : curl_easy_perform(handle));
}

}  // namespace warren::outbound
