#include "node/wire/websocket/upgrade.h"

#include <fmt/format.h>
#include <openssl/evp.h>

#include <array>
#include <boost/beast/http/empty_body.hpp>
#include <boost/beast/http/parser.hpp>
#include <boost/beast/http/rfc7230.hpp>
#include <utility>

#include "base/encoding.h"

namespace warren::websocket {

namespace beast = boost::beast::http;

Upgrade parse_upgrade(std::string_view head) {
  Upgrade out;
  const auto refused = [&out](int status, const char* reason) {
    out.refusal = status;
    out.reason = reason;
    return std::move(out);
  };
  beast::request_parser<beast::empty_body> parser;
  parser.header_limit(kUpgradeBytesMax);
  boost::system::error_code malformed;
  parser.put(boost::asio::const_buffer(head.data(), head.size()), malformed);
  if (malformed || !parser.is_done()) return refused(400, "the request is malformed or has a body");
  const auto& request = parser.get();
  const auto text = [](auto view) { return std::string(view.data(), view.size()); };
  const std::string target = text(request.target());
  out.path = target.substr(0, target.find('?'));
  if (!beast::token_list(request[beast::field::upgrade]).exists("websocket") ||
      !beast::token_list(request[beast::field::connection]).exists("upgrade"))
    return refused(426, "this port serves WebSocket only");
  if (request.method() != beast::verb::get || request.version() < 11)
    return refused(400, "an upgrade is a GET request of HTTP/1.1");
  if (request[beast::field::sec_websocket_version] != "13")
    return refused(426, "the only WebSocket version is 13");
  out.key = text(request[beast::field::sec_websocket_key]);
  if (from_base64(out.key).value_or("").size() != 16)
    return refused(400, "Sec-WebSocket-Key must be 16 bytes in base64");
  out.authorization = text(request[beast::field::authorization]);
  const auto offers = request.equal_range(beast::field::sec_websocket_protocol);
  for (auto line = offers.first; line != offers.second; ++line)
    for (const auto name : beast::token_list(line->value())) out.subprotocols.push_back(text(name));
  return out;
}

std::string accepting_response(std::string_view key, std::string_view subprotocol) {
  const std::string proof = std::string(key) + "258EAFA5-E914-47DA-95CA-C5AB0DC85B11";
  std::array<unsigned char, EVP_MAX_MD_SIZE> digest{};
  unsigned int size = 0;
  EVP_Digest(proof.data(), proof.size(), digest.data(), &size, EVP_sha1(), nullptr);
  return fmt::format(
      "HTTP/1.1 101 Switching Protocols\r\nconnection: Upgrade\r\nupgrade: websocket\r\n"
      "sec-websocket-accept: {}\r\n{}\r\n",
      to_base64(std::string(digest.begin(), digest.begin() + size)),
      subprotocol.empty() ? "" : fmt::format("sec-websocket-protocol: {}\r\n", subprotocol));
}

std::string refusing_response(int status, std::string_view reason) {
  const auto phrase = beast::obsolete_reason(static_cast<beast::status>(status));
  return fmt::format(
      "HTTP/1.1 {} {}\r\n{}connection: close\r\ncontent-type: text/plain\r\n"
      "content-length: {}\r\n\r\n{}\n",
      status, std::string_view(phrase.data(), phrase.size()),
      status == 426 ? "upgrade: websocket\r\nsec-websocket-version: 13\r\n" : "", reason.size() + 1,
      reason);
}

}  // namespace warren::websocket
