import { expect, test } from "vitest";
import { textLine } from "../../src/node/log/text.ts";

test("a log line in text stays one line, whatever names it has", () => {
  const line = { level: 40, time: 0, id: "order/1", chan: '订单 "x"\n\u009b', err: { code: 5 }, msg: "a\nb" };
  expect(textLine(JSON.stringify(line))).toBe(
    '1970-01-01T00:00:00.000Z WARN  a\\u000ab id=order/1 chan="订单 \\"x\\"\\n\\u009b" err={"code":5}\n',
  );
});
