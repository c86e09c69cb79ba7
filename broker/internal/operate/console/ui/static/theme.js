// This script blocks rendering, unlike a module, so that a page never flashes in the wrong colours.
document.documentElement.dataset.scripts = "";
try {
  document.documentElement.dataset.theme = localStorage.getItem("theme") ?? "";
} catch {
  // Storage is turned off: the system's theme applies.
}
