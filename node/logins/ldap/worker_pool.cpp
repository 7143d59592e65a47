#include "node/logins/ldap/worker_pool.h"

#include <pthread.h>
#include <sys/eventfd.h>
#include <unistd.h>

#include <algorithm>
#include <atomic>
#include <condition_variable>
#include <deque>
#include <system_error>
#include <thread>
#include <utility>

#include "base/plumbing/signal_mask.h"

namespace warren::logins::ldap {

struct WorkerPool::Shared : std::enable_shared_from_this<Shared> {
  using Clock = std::chrono::steady_clock;

  struct Job {
    Work work;
    std::function<void(const Error&)> refuse;
    Clock::time_point submitted;
  };

  struct Queue {
    std::deque<Job> waiting;
    std::size_t running{0};
  };

  Shared(std::shared_ptr<const config::LdapSettings> settings, TlsContext tls, Post post_to_owner)
      : servers(std::move(settings), std::move(tls)), post(std::move(post_to_owner)) {}
  ~Shared() { ::close(cancel_fd); }
  Shared(const Shared&) = delete;
  Shared& operator=(const Shared&) = delete;

  /// Returns how many more workers the queue may occupy.
  std::size_t room_of(const Queue& queue) const {
    const std::size_t size = servers.settings().pool_size;
    const std::size_t reserved = size > 1 ? (size + 3) / 4 : 0;
    return size - reserved - queue.running;
  }

  std::size_t ready_in(const Queue& queue) const {
    return std::min(queue.waiting.size(), room_of(queue));
  }

  std::size_t ready() const { return ready_in(checks) + ready_in(logins); }

  bool wait_for_job(std::unique_lock<std::mutex>& lock) {
    const auto wanted = [this] { return stopped || ready() > 0; };
    ++idle;
    if (const auto limit_ms = servers.settings().idle_timeout_ms)
      changed.wait_for(lock, std::chrono::milliseconds(*limit_ms), wanted);
    else
      changed.wait(lock, wanted);
    --idle;
    return !stopped && ready() > 0;
  }

  Completion run_job(Job& job, ServerDirectory& directory) const {
    const auto limit_ms = servers.settings().timeout_ms;
    if (!limit_ms || Clock::now() - job.submitted < std::chrono::milliseconds(*limit_ms))
      return job.work(directory);
    return [refuse = std::move(job.refuse)] {
      refuse(make_error(Errc::timeout,
                        "no LDAP connection was free within auth_ldap.timeout. See "
                        "auth_ldap.connection_pool_size"));
    };
  }

  void serve() {
    block_signals_from_outside();  // OpenSSL's writes may raise SIGPIPE.
    ::pthread_setname_np(::pthread_self(), "ldap");
    ServerDirectory directory(servers, cancel_fd);
    std::unique_lock lock(mutex);
    while (wait_for_job(lock)) {
      Queue& queue = ready_in(checks) > 0 ? checks : logins;
      Job job = std::move(queue.waiting.front());
      queue.waiting.pop_front();
      ++queue.running;
      lock.unlock();
      Completion completion = run_job(job, directory);
      lock.lock();
      --queue.running;
      if (stopped) break;
      post([self = shared_from_this(), completion = std::move(completion)] {
        if (!self->stopped) completion();
      });
    }
    --workers;
    lock.unlock();
  }

  ServerList servers;
  const int cancel_fd{::eventfd(0, EFD_CLOEXEC)};
  std::mutex mutex;  // guards the members below
  Post post;
  std::condition_variable changed;
  Queue checks, logins;
  std::size_t workers{0}, idle{0};
  std::size_t threads{0};  ///< also counts the workers that are closing their connections
  std::atomic<bool> stopped{false};
};

WorkerPool::WorkerPool(std::shared_ptr<const config::LdapSettings> settings, TlsContext tls,
                       Post post)
    : shared_(std::make_shared<Shared>(std::move(settings), std::move(tls), std::move(post))) {}

WorkerPool::~WorkerPool() {
  // Cancelled workers end at once, unless they are resolving a host name. Those are left behind.
  constexpr std::chrono::milliseconds kGrace{200};
  std::unique_lock lock(shared_->mutex);
  shared_->stopped = true;
  shared_->post = nullptr;
  shared_->checks.waiting.clear();
  shared_->logins.waiting.clear();
  ::eventfd_write(shared_->cancel_fd, 1);
  shared_->changed.notify_all();
  shared_->changed.wait_for(lock, kGrace, [this] { return shared_->threads == 0; });
}

void WorkerPool::submit(Kind kind, Work work, std::function<void(const Error&)> refuse) {
  std::unique_lock lock(shared_->mutex);
  Shared::Queue& queue = kind == Kind::check ? shared_->checks : shared_->logins;
  const bool needs_worker = queue.waiting.size() < shared_->room_of(queue) &&
                            shared_->ready() >= shared_->idle &&
                            shared_->workers < shared_->servers.settings().pool_size;
  if (needs_worker) {
    try {
      std::thread([shared = shared_] {
        shared->serve();
        const std::lock_guard ending(shared->mutex);
        --shared->threads;
        if (shared->stopped) shared->changed.notify_all();
      }).detach();
      ++shared_->workers;
      ++shared_->threads;
    } catch (const std::system_error& error) {
      if (shared_->workers == 0) {
        lock.unlock();
        return refuse(make_error(Errc::exhausted, std::string("no LDAP thread: ") + error.what()));
      }
    }
  }
  if (queue.waiting.size() >= kWaitingMax) {
    lock.unlock();
    return refuse(make_error(Errc::exhausted, "too many requests wait for an LDAP connection"));
  }
  queue.waiting.push_back({std::move(work), std::move(refuse), Shared::Clock::now()});
  shared_->changed.notify_one();
}

}  // namespace warren::logins::ldap
