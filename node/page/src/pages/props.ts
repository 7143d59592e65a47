/** The properties that the frame passes to a page. */

export interface PageProps {
  /** The names in the URL after the page: a virtual host and an object. */
  names: string[];
}
