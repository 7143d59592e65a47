#include "base/net/revocation_files.h"

#include <algorithm>
#include <cctype>
#include <filesystem>

#include "base/net/certificates_in_use.h"
#include "base/regular_file.h"

namespace warren::net {

namespace {

constexpr std::size_t kListFileBytesMax = 32 << 20;

/// `openssl rehash` gives lists the endings .r0, .r1 and so on.
bool is_named_as_list(const std::filesystem::path& file) {
  std::string ending = file.extension();
  for (char& letter : ending)
    letter = static_cast<char>(std::tolower(static_cast<unsigned char>(letter)));
  const bool is_numbered = ending.size() > 2 && ending.starts_with(".r") &&
                           ending.find_first_not_of("0123456789", 2) == std::string::npos;
  return is_numbered || ending == ".crl" || ending == ".der" || ending == ".pem";
}

/// Hidden files are left out, because careful downloads and Kubernetes use them.
Result<std::vector<std::string>> files_in_folder(const std::string& folder) {
  namespace fs = std::filesystem;
  std::error_code error, ignored;
  std::vector<std::string> files;
  for (fs::directory_iterator at(folder, error), end; !error && at != end; at.increment(error))
    if (!at->path().filename().string().starts_with('.') && !at->is_directory(ignored))
      files.push_back(at->path());
  if (error) return make_error(Errc::io, error.message());
  return files;
}

/// A damaged file, or a list with a bad signature, must not readmit the revoked certificates.
void keep_unreplaced_lists(const RevocationLists& earlier, RevocationFile& file) {
  const RevocationLists fresh = file.lists;
  for (const auto& old : earlier) {
    const std::string signer = old->signer();
    const bool is_replaced = std::ranges::any_of(fresh, [&](const auto& list) {
      return list->has_scope_of(*old) && list->is_delta() == old->is_delta() &&
             (signer.empty() || list->signer() == signer);
    });
    const bool has_doubtful_successor = std::ranges::any_of(fresh, [&](const auto& list) {
      return list->has_issuer_of(*old) && list->signer().empty();
    });
    if (!is_replaced && (!file.fault.empty() || has_doubtful_successor)) file.lists.push_back(old);
  }
}

}  // namespace

bool RevocationFiles::read(const std::vector<std::string>& sources, const Verify& verify) {
  ByPath next;
  for (const std::string& source : sources) {
    const auto paths = files_in_folder(source);
    if (paths) {
      for (const std::string& path : *paths) next[path] = read_file(path, true, verify);
      continue;
    }
    std::error_code ignored;
    RevocationFile& file = next[source] = read_file(source, false, verify);
    if (std::filesystem::is_directory(source, ignored)) file.fault = paths.error().text;
    if (file.fault.empty()) continue;
    // A folder that cannot be read keeps its lists.
    const std::string prefix = std::filesystem::path(source) / "";
    for (const auto& known : files_)
      if (known.first.starts_with(prefix)) next.insert(known);
  }
  const auto is_same = [](const auto& one, const auto& other) {
    return one.second.lists == other.second.lists &&
           one.second.is_unknown == other.second.is_unknown;
  };
  const bool has_changed = !std::ranges::equal(files_, next, is_same);
  files_ = std::move(next);
  is_first_reading_ = false;
  return has_changed;
}

RevocationFile RevocationFiles::read_file(const std::string& path, bool is_in_folder,
                                          const Verify& verify) const {
  const auto found = files_.find(path);
  RevocationFile known = found == files_.end() ? RevocationFile{} : found->second;
  const std::string stamp = modification_times({path});
  if (stamp == known.stamp) return known;
  const auto bytes = read_regular_file(path, kListFileBytesMax);
  const bool may_hold_lists = !is_in_folder || is_named_as_list(path);
  RevocationFile file;
  if (bytes) {
    file = parse_file(path, *bytes, is_in_folder);
    file.stamp = stamp;  // Without it, the next reading tries again.
  } else if (may_hold_lists) {
    file.fault = bytes.error().text;
  }
  verify(file);
  file.is_unknown =
      may_hold_lists && !file.fault.empty() && (is_first_reading_ || known.is_unknown);
  keep_unreplaced_lists(known.lists, file);
  return file;
}

RevocationFile RevocationFiles::parse_file(const std::string& path, std::string_view bytes,
                                           bool is_in_folder) const {
  RevocationFile file{.digest = sha256_of(bytes)};
  // A timer mostly fetches the list that the node has already.
  if (const auto known = files_.find(path); known != files_.end())
    if (known->second.digest == file.digest) return known->second;
  ParsedLists parsed = parse_revocation_lists(bytes);
  file.certificates = parse_certificates(bytes);
  if (is_in_folder && !is_named_as_list(path)) {
    if (!parsed.lists.empty())
      file.fault = "its name does not end in .crl, .der, .pem, or .r and a number";
    return file;
  }
  const auto has = [&](std::string_view text) {
    return bytes.find(text) != std::string_view::npos;
  };
  const bool is_other_file = is_in_folder && !has("-----BEGIN X509 CRL") &&
                             (!file.certificates.empty() || has(" KEY-----"));
  if (!parsed.is_whole && !is_other_file)
    file.fault = parsed.lists.empty() ? "the file holds no complete list in PEM or DER form"
                                      : "one of the lists in the file is damaged";
  file.lists = std::move(parsed.lists);
  return file;
}

}  // namespace warren::net
