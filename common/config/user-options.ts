// The user of a client of the cluster. Each role and the client commands add a section and the
// names of variables.

const secret = { kind: 'string', default: '' } as const;

export const userOptions = {
  user: {
    ...secret,
    placeholder: 'NAME[:PASSWORD]',
    help: 'user to authenticate as, if the cluster has authentication',
  },
  password: {
    ...secret,
    placeholder: 'PASSWORD',
    help: 'password of --user; --password-file or an environment variable is safer',
  },
  'password-file': { ...secret, placeholder: 'FILE', help: 'file whose first line is the password of --user' },
} as const;
