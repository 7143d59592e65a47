/** The addresses that the page gives to shovels (pure). */

/** The URI of a virtual host of this cluster. */
export const here = (vhost: string) => `amqp:///${encodeURIComponent(vhost)}`;
