#pragma once
// Records that the operator's certificate files have changed and cannot be used. Owner: any thread.

#include <mutex>
#include <string>
#include <utility>

#include "base/log.h"

namespace warren::transport {

class RenewalStatus {
 public:
  /// The object is never freed, because gRPC's threads may use it while the process exits.
  static RenewalStatus& of_process() {
    static auto* const status = new RenewalStatus;
    return *status;
  }

  /// `log` must exist until the next call, and may be null.
  void log_to(Logger* log) {
    const std::lock_guard guard(lock_);
    log_ = log;
  }
  void reject(std::string why) {
    const std::lock_guard guard(lock_);
    rejection_ = std::move(why);
    if (log_ != nullptr)
      log_->warning(LogArea::cluster, "certificate renewal rejected: reason=\"{}\"", rejection_);
  }
  void clear() {
    const std::lock_guard guard(lock_);
    rejection_.clear();
  }
  /// Returns "" if the files were in use at the latest TLS handshake.
  std::string rejection() const {
    const std::lock_guard guard(lock_);
    return rejection_;
  }

 private:
  mutable std::mutex lock_;
  Logger* log_{nullptr};
  std::string rejection_;
};

}  // namespace warren::transport
