import { readFileSync } from "node:fs";
import { join } from "node:path";

// scripts/site.ts writes both the pages and the sidebar.
const root = join(import.meta.dirname, "pages");
const sidebar = JSON.parse(readFileSync(join(import.meta.dirname, "sidebar.json"), "utf8"));

/** @type {import("@rspress/core").UserConfig} */
export default {
  root,
  outDir: join(import.meta.dirname, "../../dist/site"),
  base: process.env.SITE_BASE ?? "/",
  title: "slct",
  logoText: "slct",
  description: "Durable workflows with one primitive, select",
  // The manual has its own llms.txt.
  llms: false,
  builderConfig: { output: { cleanDistPath: true } },
  globalStyles: join(import.meta.dirname, "site.css"),
  markdown: { link: { checkDeadLinks: true, checkAnchors: true } },
  themeConfig: {
    sidebar: { "/": sidebar },
    nav: [
      { text: "Manual", link: "/docs/" },
      { text: "Changelog", link: "/CHANGELOG" },
    ],
  },
};
