// How the guard's rules tell Rollcall's probes from callers: by the maximum segment size of their SYN.

/** The segment size that the SYN of a probe announces. No link has it, and firewalls take only smaller ones for attacks. */
export const probeSegmentBytes = 537;
/** The segment size of a probe that tests a guard. The guard judges it as any caller, also if it comes from a core node. */
export const testSegmentBytes = 538;
