#pragma once
// The TLS context of a port, which is made again when its files change. Established connections
// keep the old certificate.

#include <boost/asio/io_context.hpp>
#include <boost/asio/steady_timer.hpp>
#include <future>
#include <memory>
#include <optional>
#include <string>

#include "base/log.h"
#include "base/net/tls_context.h"

namespace warren::net {

/// Owner: the loop's thread.
class CertificateWatcher : public std::enable_shared_from_this<CertificateWatcher> {
 public:
  /// The watcher checks the files every ten seconds while it exists. `log` must outlive it.
  /// Errors: as TlsContext::make.
  static Result<std::shared_ptr<CertificateWatcher>> start(boost::asio::io_context& io,
                                                           TlsOptions options, Logger& log);

  const TlsContext& context() const { return *context_; }
  /// Files that have changed and cannot be used leave the context as it is. This call waits for
  /// the disc, whereas the periodic check runs on another thread.
  void check();

 private:
  struct Files {
    std::string times;
    std::optional<Result<std::shared_ptr<TlsContext>>> context{};  ///< only if the times are new
  };

  CertificateWatcher(boost::asio::io_context& io, TlsOptions options, Logger& log);
  std::string file_times() const;
  Files read_files(const std::string& known_times) const;
  void take(Files files);
  void wait();

  const TlsOptions options_;
  Logger& log_;
  boost::asio::steady_timer timer_;
  std::string times_;  // of the files in use
  std::string refused_times_;
  std::shared_ptr<TlsContext> context_;
  std::future<Files> reading_;  // destroyed first, because its thread uses the options
};

}  // namespace warren::net
