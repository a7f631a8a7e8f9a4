// The product's own version and the version of etcd's API that it implements.

/** Equals the version in package.json; a test compares them. */
export const productVersion = '0.8.0';

/** Clients derive capabilities from this (`/version` "etcdserver", Maintenance.Status). */
export const apiVersion = '3.6.0';
