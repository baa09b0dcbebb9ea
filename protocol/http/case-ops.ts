/** The numbers that the field `Op` of a case has in requests and responses. */
export const caseOps = { recv: 1, send: 2, time: 3, default: 4, take: 5 } as const;
