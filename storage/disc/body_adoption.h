#pragma once
// Lets the entries of one write refer to named bodies that earlier writes have stored. Owner:
// DiscStore, for one write.

#include <optional>
#include <string>

#include "storage/api/named_bodies.h"
#include "storage/disc/batch_encoder.h"
#include "storage/disc/bodies/shared_body.h"

namespace warren::storage {

struct OpenDatabase;

/// The place of the body that was last written under this name. The body may have gone since.
std::optional<BodyReference> place_of_named_body(OpenDatabase& open, const BodyName& name);

/// Returns nullopt if the body cannot be read, or is neither named nor used by several entries.
std::optional<std::string> read_shared_body(OpenDatabase& open, const BodyReference& place);

/// The adopted bodies count as live for as long as this object exists, so it must outlive the write
/// of the entries.
class BodyAdoption {
 public:
  explicit BodyAdoption(OpenDatabase& open) : open_(open) {}
  ~BodyAdoption();
  BodyAdoption(const BodyAdoption&) = delete;
  BodyAdoption& operator=(const BodyAdoption&) = delete;

  /// Records the number of the stored body in `body`, if the store has a live and readable body
  /// with the same name and bytes. Returns whether it has.
  bool adopt(BatchEncoder::Body& body);

 private:
  bool has_live_user(std::uint64_t body) const;

  OpenDatabase& open_;
  bool pinned_{false};
};

}  // namespace warren::storage
