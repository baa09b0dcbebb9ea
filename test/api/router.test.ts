import { expect, test } from "vitest";
import { knownMethods, routeFinder } from "../../api/router.ts";
import { routes } from "../../api/routes.ts";

const names = ["a", "poll", "a%2Fb", "%zz", ":", ":id", "", "a#b", "a#", "a b", "a\u00a0"];
const urls = [...new Set(routes.map(({ path }) => path))].flatMap((path) =>
  names.map((name) => path.replaceAll(/:\w+/g, name)),
);

function shown(find: ReturnType<typeof routeFinder>, method: string, url: string) {
  const { route, params, error } = find(method, url);
  return `${method} ${url}: ${route.path} ${JSON.stringify(params)} ${error?.code}`;
}

test("the table finds what Express finds", () => {
  const find = routeFinder(undefined);
  // A space in the query takes a request past the table, and Express sees only the path.
  const all = (query: string) =>
    knownMethods.flatMap((method) => urls.map((url) => shown(find, method, url + query).replace(query, "")));
  expect(all("?x=1")).toEqual(all("?x= "));
});

test("a request does not change the route of a later one", () => {
  const find = routeFinder(undefined);
  expect(find("DELETE", "/state/a#/lock").route.path).toBe("/state/:id");
  expect(find("DELETE", "/state/b/lock")).toMatchObject({ route: { path: "/state/:id/lock" }, params: { id: "b" } });
});

test("servers without a console build their routes once", () => {
  expect(routeFinder(undefined)).toBe(routeFinder(undefined));
});
