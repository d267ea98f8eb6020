// On small screens extra.css shows each row of a wide table as a list;
// the cells need the names of their columns for that.
document.querySelectorAll(".md-typeset table").forEach(table => {
  const names = Array.from(table.querySelectorAll("thead th"), cell => cell.textContent)
  if (names.length > 2) {
    table.dataset.wide = ""
    table.querySelectorAll("tbody tr").forEach(row =>
      Array.from(row.cells).forEach((cell, i) => { cell.dataset.column = names[i] }))
  }
})

// The highlighter takes the further lines of a command, which begin with "> ", for output.
// The copy button must take them.
document.querySelectorAll(".highlight .go").forEach(line => {
  if (line.textContent.startsWith("> ")) {
    const prompt = document.createElement("span")
    prompt.className = "gp"
    prompt.textContent = "> "
    line.replaceWith(prompt, line.textContent.slice(2))
  }
})
