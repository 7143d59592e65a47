/** Saves an answer of the API as a file, byte for byte. */

import { fetchApi } from "./api";

export async function download(path: string, fileName: string): Promise<void> {
  const link = document.createElement("a");
  link.href = URL.createObjectURL(await (await fetchApi("GET", path)).blob());
  link.download = fileName;
  link.click();
  URL.revokeObjectURL(link.href);
}
