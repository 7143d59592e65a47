/** What the frame gives to a page. */

export interface PageProps {
  /** What the address names behind the page: a virtual host and an object. */
  names: string[];
}
