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
  if (!context && watcher->options_.revocation.check != RevocationCheck::none) {
    // A failed download must not keep the node from starting.
    TlsOptions lenient = watcher->options_;
    lenient.revocation.skips_unusable = true;
    const Error fault = std::exchange(context, make_listed_context(lenient)).error();
    if (context)
      log.warning(LogArea::general, "a TLS port starts without some lists: {}", fault.text);
  }
  if (!context) return context.error();
  watcher->context_ = std::move(*context);
  watcher->wait();
  return watcher;
}

std::string CertificateWatcher::file_times() const {
  return modification_times({options_.cert_file, options_.key_file, options_.ca_file}) +
         revocation_times(options_.revocation);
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

/// Only some of the files may have been replaced so far, so the next change is tried again.
void CertificateWatcher::take(Files files) {
  if (!files.context) return;
  times_ = std::move(files.times);
  auto& context = *files.context;
  if (!context)
    return log_.warning(LogArea::general,
                        "the certificate's files have changed and cannot be used: {}",
                        context.error().text);
  context_ = std::move(*context);
  log_.info(LogArea::general, "new TLS connections get the renewed certificate in {}{}",
            options_.cert_file,
            options_.revocation.paths.empty() ? "" : ", and the current revocation lists");
}

}  // namespace warren::net
