/** The domain below which DNS answers, unless `rollcall dns --domain` names another. */
export const defaultDomain = 'rollcall.internal';
