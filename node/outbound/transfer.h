#pragma once
// One HTTP request as a handle of libcurl.

#include <curl/curl.h>

#include <array>
#include <memory>
#include <string>

#include "node/outbound/http.h"

namespace warren::outbound {

/// Initialises libcurl, once for the process. Any thread may call this.
void initialise_curl();

/// Owner: one thread. libcurl keeps pointers into this object, so it cannot be moved.
class Transfer {
 public:
  explicit Transfer(HttpRequest request);
  Transfer(const Transfer&) = delete;
  Transfer& operator=(const Transfer&) = delete;

  /// Returns null if libcurl refused an option. outcome() then names the cause.
  CURL* handle() const { return refused_ == CURLE_OK ? easy_.get() : nullptr; }
  /// Turns libcurl's code for the finished transfer into its result.
  Result<HttpResponse> outcome(CURLcode code);

 private:
  struct Release {
    void operator()(CURL* easy) const { curl_easy_cleanup(easy); }
    void operator()(curl_slist* list) const { curl_slist_free_all(list); }
  };
  using TextList = std::unique_ptr<curl_slist, Release>;

  template <class Value>
  void set(CURLoption option, Value value);
  void set_text(CURLoption option, const std::string& text);
  void set_address();
  void set_tls();
  static CURLcode prepare_tls(CURL*, void* context, void* self);
  void refuse_file(CURLcode code, const std::string& path, const Error& error);
  static void append(TextList& list, const std::string& text);
  static std::size_t received(char* data, std::size_t size, std::size_t count, void* self);

  const HttpRequest request_;
  std::string body_;
  bool too_large_{false};
  CURLcode refused_{CURLE_OK};
  std::string refused_file_;  // the cause, if a file of TLS cannot be used
  std::array<char, CURL_ERROR_SIZE> detail_{};
  TextList headers_, connect_to_;
  std::unique_ptr<CURL, Release> easy_;  // the last, because it points to the members above
};

}  // namespace warren::outbound
