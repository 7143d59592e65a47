#pragma once
// The secret that tells this store's batches from message bodies that look like batches. A new
// secret is drawn at each opening, and every batch carries it behind its stamp.
// Owner: open_disc_store.

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>

#include "storage/disc/batch_stamp.h"

namespace warren::storage {

/// The secret is kept in the name of an empty file, so a full disc does not prevent a start. The
/// name matches the marks that `clear_bases` removes. An older release therefore removes the secret
/// when it opens the store, before it writes batches without one.
struct LogSecret {
  std::uint64_t value{0};
  /// Log files with a higher number hold only batches that carry `value`.
  std::uint64_t last_older_file{0};

  /// Draws a secret and records it durably. When the record fails, the next opening knows no secret
  /// and judges the log as it judges that of an older release.
  static LogSecret renew(const std::string& directory, std::uint64_t last_older_file);
  /// The secret of the last opening, if that opening recorded one.
  static std::optional<LogSecret> read(const std::string& directory);

  /// The log-only record that follows the stamp of a batch.
  std::string encode() const;
  /// Whether a batch that begins with `batch_head` carries this secret.
  bool is_in(std::string_view batch_head) const;
};

/// Enough of a batch for `LogSecret::is_in`: its stamp, then tag, length and value.
inline constexpr std::size_t kSecretHeadBytes = kStampHeadBytes + 2 + sizeof(std::uint64_t);

}  // namespace warren::storage
