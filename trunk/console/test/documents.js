// Small documents for the tests of search inside files.

import { readFileSync } from 'node:fs';

/** Written by python-docx, python-pptx, openpyxl and odfpy. Each has a word of its own. */
export const officeFile = (extension) => readFileSync(new URL(`documents/sample.${extension}`, import.meta.url));

/** A PDF with one line and a red square on each page, and a script that would run when it opens. */
export function pdfOf(...lines) {
  const page = (line, at) => {
    const content = `1 0 0 rg 0 0 100 100 re f 0 g${line && ` BT /F 18 Tf 72 700 Td (${line}) Tj ET`}`;
    return [
      `<< /Type /Page /Parent 2 0 R /MediaBox [0 0 612 792] /Contents ${5 + 2 * at} 0 R
        /Resources << /Font << /F 3 0 R >> >> >>`,
      `<< /Length ${content.length} >>\nstream\n${content}\nendstream`,
    ];
  };
  const objects = [
    '<< /Type /Catalog /Pages 2 0 R /OpenAction << /S /JavaScript /JS (globalThis.ran = 1) >> >>',
    `<< /Type /Pages /Count ${lines.length} /Kids [${lines.map((_, at) => `${4 + 2 * at} 0 R`).join(' ')}] >>`,
    '<< /Type /Font /Subtype /Type1 /BaseFont /Helvetica /Encoding /WinAnsiEncoding >>',
    ...lines.flatMap(page),
  ];
  let [body, table] = ['%PDF-1.4\n', `xref\n0 ${objects.length + 1}\n0000000000 65535 f \n`];
  objects.forEach((object, at) => {
    table += `${String(body.length).padStart(10, '0')} 00000 n \n`;
    body += `${at + 1} 0 obj\n${object}\nendobj\n`;
  });
  const trailer = `trailer\n<< /Size ${objects.length + 1} /Root 1 0 R >>\nstartxref\n${body.length}\n%%EOF\n`;
  return Buffer.from(body + table + trailer, 'latin1');
}
