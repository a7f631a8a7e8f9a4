// The form of a link that signs in to the dashboard. Commands write it, and the page reads it.

/** In the address of a link, after `#`, which browsers do not send. The secret follows. */
export const linkPath = '/sign-in/';
