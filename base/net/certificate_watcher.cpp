#include "base/net/certificate_watcher.h"

#include <chrono>
#include <utility>

#include "base/net/certificates_in_use.h"

namespace warren::net {

CertificateWatcher::CertificateWatcher(boost::asio::io_context& io, TlsOptions options, Logger& log)
    : options_(std::move(options)), log_(log), timer_(io), times_(file_times()) {}

Result<std::shared_ptr<CertificateWatcher>> CertificateWatcher::start(boost::asio::io_context& io,
                                                                      TlsOptions options,
                                                                      Logger& log) {
  std::shared_ptr<CertificateWatcher> watcher(new CertificateWatcher(io, std::move(options), log));
  auto context = make_listed_context(watcher->options_);
  if (!context) return context.error();
  watcher->context_ = std::move(*context);
  watcher->wait();
  return watcher;
}

std::string CertificateWatcher::file_times() const {
  return modification_times({options_.cert_file, options_.key_file, options_.ca_file});
}

void CertificateWatcher::wait() {
  timer_.expires_after(std::chrono::milliseconds(reading_.valid() ? 50 : 10'000));
  timer_.async_wait([weak = weak_from_this()](boost::system::error_code) {
    const auto self = weak.lock();
    if (!self) return;
    std::future<Files>& reading = self->reading_;
    // Without a free thread, the files are read here after all.
    if (!reading.valid())
      reading = std::async(std::launch::async | std::launch::deferred,
                           &CertificateWatcher::read_files, self.get(), self->times_);
    else if (reading.wait_for(std::chrono::seconds(0)) != std::future_status::timeout)
      self->take(reading.get());
    self->wait();
  });
}

void CertificateWatcher::check() { take(read_files(times_)); }

CertificateWatcher::Files CertificateWatcher::read_files(const std::string& known_times) const {
  Files files{file_times()};
  if (files.times != known_times) files.context = make_listed_context(options_);
  return files;
}

/// Files that cannot be used are tried at each check, because the cause may lie outside them.
void CertificateWatcher::take(Files files) {
  if (!files.context) return;
  auto& context = *files.context;
  if (!context) {
    if (std::exchange(refused_times_, files.times) != files.times)
      log_.warning(LogArea::general, "the certificate's files have changed and cannot be used: {}",
                   context.error().text);
    return;
  }
  times_ = std::move(files.times);
  context_ = std::move(*context);
  log_.info(LogArea::general, "new TLS connections get the renewed certificate in {}",
            options_.cert_file);
}

}  // namespace warren::net
