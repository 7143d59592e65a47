#include "base/net/certificate_watcher.h"

#include <chrono>
#include <filesystem>
#include <utility>

namespace warren::net {

CertificateWatcher::CertificateWatcher(boost::asio::io_context& io, TlsOptions options, Logger& log)
    : options_(std::move(options)), log_(log), timer_(io), times_(file_times()) {}

Result<std::shared_ptr<CertificateWatcher>> CertificateWatcher::start(boost::asio::io_context& io,
                                                                      TlsOptions options,
                                                                      Logger& log) {
  std::shared_ptr<CertificateWatcher> watcher(new CertificateWatcher(io, std::move(options), log));
  auto context = TlsContext::make(watcher->options_);
  if (!context) return context.error();
  watcher->context_ = std::move(*context);
  watcher->wait();
  return watcher;
}

std::string CertificateWatcher::file_times() const {
  std::string times;
  for (const std::string& file : {options_.cert_file, options_.key_file, options_.ca_file}) {
    std::error_code missing;
    const auto changed = std::filesystem::last_write_time(file, missing);
    times += std::to_string(missing ? 0 : changed.time_since_epoch().count()) + " ";
  }
  return times;
}

void CertificateWatcher::wait() {
  timer_.expires_after(std::chrono::seconds(10));
  timer_.async_wait([weak = weak_from_this()](boost::system::error_code) {
    const auto self = weak.lock();
    if (!self) return;
    self->check();
    self->wait();
  });
}

/// Only some of the files may have been replaced so far, so the next change is tried again.
void CertificateWatcher::check() {
  if (const std::string now = file_times(); std::exchange(times_, now) == now) return;
  auto context = TlsContext::make(options_);
  if (!context)
    return log_.warning(LogArea::general,
                        "the certificate's files have changed and cannot be used: {}",
                        context.error().text);
  context_ = std::move(*context);
  log_.info(LogArea::general, "new TLS connections get the renewed certificate in {}",
            options_.cert_file);
}

}  // namespace warren::net
