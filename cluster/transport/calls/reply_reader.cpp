#include "cluster/transport/calls/reply_reader.h"

#include "base/error_cause.h"
#include "base/json_limits.h"
#include "base/text.h"
#include "cluster/transport/calls/call_args.h"

namespace warren::transport {
namespace {

boost::json::value parse(std::string_view text, boost::system::error_code& error) {
  boost::json::parse_options options = deep_json();
  options.allow_invalid_utf8 = true;  // names need not be UTF-8
  return boost::json::parse(text, error, {}, options);
}

}  // namespace

bool ReplyReader::take(const control::v1::CallReply& reply, const OnRow& on_row) {
  if (failed()) return false;
  if (seal_ == nullptr) return take_plain(reply, on_row);
  control::v1::CallReply opened;
  const std::optional<std::string> text = seal_->open(reply.sealed());
  if (text && opened.ParseFromString(*text)) return take_plain(opened, on_row);
  failure_ = make_error(Errc::corruption, "the answer was changed on its way, or comes from another node");
  return false;
}

bool ReplyReader::take_plain(const control::v1::CallReply& reply, const OnRow& on_row) {
  for (const std::string& text : reply.rows()) {
    boost::system::error_code error;
    boost::json::value row = parse(text, error);
    if (error || !row.is_object()) {
      failure_ = make_error(Errc::corruption, "the node sent a row that is not a JSON object");
      return false;
    }
    bytes_ += text.size();
    if (on_row) on_row(std::move(row.get_object()));
  }
  bytes_ += reply.result_part().size();
  if (bytes_ > max_bytes_) {
    failure_ = make_error(Errc::exhausted, "the node's answer is too large");
    return false;
  }
  result_ += reply.result_part();
  last_ = last_ || reply.last();
  if (reply.has_error()) {
    const auto code = reply.error().code();
    failure_.code = code >= 1 && code <= static_cast<unsigned>(Errc::internal)
                        ? static_cast<Errc>(code)
                        : Errc::internal;
    const std::string& text = reply.error().text();
    failure_ = received_error(failure_.code, text.empty() ? errc_name(failure_.code) : text, reply.error().cause());
    // The text may quote a client, whose line break would begin a line of the tool's output.
    if (failure_.cause != Cause::several_lines && failure_.cause != Cause::validation_failed)
      failure_.text = one_line(failure_.text);
  }
  return !failed();
}

Result<boost::json::value> ReplyReader::finish() const {
  if (failed()) return failure_;
  if (!last_) {
    return make_error(Errc::unavailable,
                      "the connection to the node broke before the answer was complete");
  }
  boost::system::error_code error;
  const auto [text, raw] = split_raw_bytes(result_);
  boost::json::value value = parse(text, error);
  if (error || (raw && !value.is_object()))
    return make_error(Errc::corruption, "the node's answer is not JSON");
  if (raw) value.get_object()[kRawBytesKey] = *raw;
  return value;
}

}  // namespace warren::transport
