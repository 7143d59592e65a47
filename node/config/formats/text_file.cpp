#include "node/config/formats/text_file.h"

#include <boost/endian/conversion.hpp>
#include <boost/locale/encoding_utf.hpp>
#include <utility>

namespace warren::config {

namespace {

/// Decodes by the byte order mark. A text without one is UTF-8 already, and stays as it is.
Result<std::string> decode_by_mark(std::string_view bytes) {
  const bool is_big = bytes.starts_with("\xFE\xFF");
  if (!is_big && !bytes.starts_with("\xFF\xFE"))
    return std::string(bytes.substr(bytes.starts_with("\xEF\xBB\xBF") ? 3 : 0));
  std::u16string units;
  for (std::size_t at = 2; at + 1 < bytes.size(); at += 2) {
    const auto* unit = reinterpret_cast<const unsigned char*>(&bytes[at]);
    units.push_back(is_big ? boost::endian::load_big_u16(unit)
                           : boost::endian::load_little_u16(unit));
  }
  const auto broken =
      make_error(Errc::invalid_argument, "the text is broken UTF-16; save the file as UTF-8");
  if (bytes.size() % 2 != 0) return broken;
  try {
    return boost::locale::conv::utf_to_utf<char>(units, boost::locale::conv::stop);
  } catch (const boost::locale::conv::conversion_error&) {
    return broken;
  }
}

}  // namespace

Result<std::string> plain_text(std::string_view bytes) {
  auto decoded = decode_by_mark(bytes);
  if (!decoded) return decoded;
  std::string text = std::move(*decoded);
  if (text.find('\0') != std::string::npos)
    return make_error(Errc::invalid_argument,
                      "not a text file: it contains zero bytes, as UTF-16 without a byte order "
                      "mark does; save the file as UTF-8");
  for (std::size_t at = text.find('\r'); at != std::string::npos; at = text.find('\r', at + 1))
    if (at + 1 == text.size() || text[at + 1] != '\n') text[at] = '\n';
  return text;
}

Result<std::string> read_text(const FileSystem& files, const std::string& path) {
  auto bytes = files.read(path);
  if (!bytes) return bytes;
  auto text = plain_text(*bytes);
  if (!text) return make_error(text.error().code, path + ": " + text.error().text);
  return text;
}

}  // namespace warren::config
