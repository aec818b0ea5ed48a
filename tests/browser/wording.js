// Finds text on a screen that is meant for programs.

const INTERNAL = {
  "hexadecimal ID": /\b(?=\d*[a-f])(?=[a-f]*\d)[0-9a-f]{12,}\b/,
  snake_case: /\b[A-Za-z][A-Za-z0-9]*(_[A-Za-z0-9]+)+\b/,
  backtick: /`/,
  "RFC 3339 time": /\d{4}-\d\d-\d\dT\d\d:\d\d/,
};
/** Commands and proofs, and with `data-verbatim` what a user's own file says. */
const VERBATIM = "code, pre, kbd, samp, textarea, noscript, [data-verbatim]";
const DOCUMENTATION = /^\/(manual|api-docs)(\/|$)/;

/**
 * Each piece of visible text that has internal wording, with the kind that was found.
 * @param {import("@playwright/test").Page} page
 * @returns {Promise<string[]>}
 */
export async function internalWording(page) {
  if (DOCUMENTATION.test(new URL(page.url()).pathname)) return [];
  const texts = await page.evaluate((verbatim) => {
    const [found, walker] = [new Set(), document.createTreeWalker(document.body, NodeFilter.SHOW_TEXT)];
    while (walker.nextNode()) {
      const { parentElement: parent, textContent } = walker.currentNode;
      const text = textContent.trim();
      // The options of a closed list have no box of their own.
      if (text && !parent.closest(verbatim) && (parent.closest("select") ?? parent).checkVisibility()) found.add(text);
    }
    return [...found];
  }, VERBATIM);
  return texts.flatMap((text) => {
    // A message quotes a user's own words, such as the header of a column.
    const own = text.replace(/“[\w ]*”/g, (quoted) => quoted.replaceAll("_", " "));
    return Object.keys(INTERNAL).filter((kind) => INTERNAL[kind].test(own)).map((kind) => `${kind} in "${text.slice(0, 200)}"`);
  });
}
